using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting;

/// <summary>Adds the admin endpoints of the host's Paxos node to a web service.</summary>
public static class PaxosEndpoints
{
    /// <summary>
    /// Serves the dashboard, status, readiness, metrics, members, placement, drains, leadership transfer and backups of all groups. The
    /// <c>akkapaxos</c> program uses them with <c>--endpoints http://host:port/paxos</c>.
    /// </summary>
    /// <remarks>
    /// Operators can read all data and change the members. Without an authorization policy they need the token in the file
    /// <c>admin.token</c> of the data directory, which the <c>akkapaxos</c> program on the same machine finds by itself; other direct
    /// requests to <c>localhost</c> see only the cluster's health. The application's default and fallback policies and those of enclosing
    /// route groups still apply, but make no caller an operator.
    /// </remarks>
    /// <param name="endpoints">The application.</param>
    /// <param name="prefix">The path of the dashboard. The other endpoints are below it.</param>
    /// <param name="authorizationPolicy">
    /// The name of the policy that all callers must satisfy. Alternatively, pass one to <c>RequireAuthorization</c> on the result.
    /// </param>
    /// <exception cref="InvalidOperationException">The host has no Paxos node.</exception>
    public static IEndpointConventionBuilder MapPaxos(this IEndpointRouteBuilder endpoints,
        [StringSyntax("Route")] string prefix = "/paxos", string? authorizationPolicy = null)
    {
        // ASP.NET would take an empty name, as from a missing setting, for the default policy, which admits every user.
        if (authorizationPolicy is not null) ArgumentException.ThrowIfNullOrWhiteSpace(authorizationPolicy);
        if (endpoints.ServiceProvider.GetService<IServiceProviderIsService>()?.IsService(typeof(ActorSystem)) == false)
            throw new InvalidOperationException("MapPaxos needs a Paxos node: call builder.AddPaxos() before builder.Build()");
        var group = endpoints.MapGroup(prefix).WithMetadata(AdminPolicy.Boundary, new DisableRequestTimeoutAttribute());
        var routes = new AdminRoutes(endpoints.ServiceProvider);
        routes.MapTo(group);
        if (authorizationPolicy is not null)
        {
            _ = AdminPolicy.LogIfUnknownAsync(authorizationPolicy, endpoints.ServiceProvider);
            return group.RequireAuthorization(authorizationPolicy);
        }
        if (Sandbox.IsInTool) return group;
        // Scripts read the file before their first request.
        endpoints.ServiceProvider.GetService<IHostApplicationLifetime>()?.ApplicationStarted.Register(() => routes.Token.Save());
        return group;
    }
}
