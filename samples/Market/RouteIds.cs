using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing.Patterns;

internal static class RouteIds
{
    /// <summary>Routing decodes all of a route value except %2F, which makes one id of a/b and a%2Fb. This decodes what was sent.</summary>
    public static IApplicationBuilder UseExactRouteValues(this IApplicationBuilder app) => app.Use((http, next) =>
    {
        var sent = http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?')[0].TrimEnd('/').Split('/');
        var segments = (http.GetEndpoint() as RouteEndpoint)?.RoutePattern.PathSegments ?? [];
        foreach (var (segment, text) in segments.Reverse().Zip(sent.AsEnumerable().Reverse()))
            if (segment.Parts is [RoutePatternParameterPart { IsCatchAll: false, Name: var name }])
                http.Request.RouteValues[name] = Uri.UnescapeDataString(text);
        return next(http);
    });
}
