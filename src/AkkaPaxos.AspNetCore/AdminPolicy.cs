using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Policy;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting;

/// <summary>
/// The authorization policy that was given for the admin endpoints themselves. The default policy, the fallback policy and those of
/// enclosing route groups were written for the application's users, so they never make a caller an operator.
/// </summary>
internal static class AdminPolicy
{
    /// <summary>The first metadata of the endpoints' own route group. That of enclosing groups precedes it.</summary>
    public static object Boundary { get; } = new();

    /// <summary>Whether the request's endpoint has such a policy. <c>AllowAnonymous</c>, even on an enclosing group, cancels it.</summary>
    public static bool IsGiven(HttpContext context) => context.GetEndpoint()?.Metadata is { } metadata
        && metadata.GetMetadata<IAllowAnonymous>() is null
        && metadata.SkipWhile(item => item != Boundary).Any(item => item is AuthorizationPolicy or IAuthorizationRequirementData
            or IAuthorizeData { Policy.Length: > 0 } or IAuthorizeData { Roles.Length: > 0 });

    /// <summary>Reports a misspelled name at startup. ASP.NET would fail only when an operator needs the endpoints.</summary>
    public static async Task LogIfUnknownAsync(string name, IServiceProvider services)
    {
        if (services.GetService<IAuthorizationPolicyProvider>() is { } policies && await policies.GetPolicyAsync(name) is not null) return;
        services.GetService<ILoggerFactory>()?.CreateLogger(typeof(PaxosEndpoints)).LogError(
            "the endpoints of MapPaxos will fail, because there is no authorization policy \"{Policy}\": add it with AddPolicy", name);
    }

    /// <summary>
    /// Evaluates the endpoint's policies. ASP.NET's middleware may have evaluated another endpoint's, if a later one rewrote the path.
    /// </summary>
    public static async Task<bool> IsSatisfiedAsync(HttpContext context)
    {
        var (metadata, services) = (context.GetEndpoint()!.Metadata, context.RequestServices);
        var policy = await AuthorizationPolicy.CombineAsync(services.GetRequiredService<IAuthorizationPolicyProvider>(),
            metadata.OfType<IAuthorizeData>(), metadata.OfType<AuthorizationPolicy>());
        policy = new AuthorizationPolicy(
            [.. policy?.Requirements ?? [], .. metadata.OfType<IAuthorizationRequirementData>().SelectMany(data => data.GetRequirements())],
            policy?.AuthenticationSchemes ?? []);
        var evaluator = services.GetRequiredService<IPolicyEvaluator>();
        return (await evaluator.AuthorizeAsync(policy, await evaluator.AuthenticateAsync(policy, context), context, context)).Succeeded;
    }
}
