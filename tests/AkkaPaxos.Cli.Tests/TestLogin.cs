using System.Security.Claims;
using System.Text.Encodings.Web;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace AkkaPaxos.Cli.Tests;

/// <summary>A web service's login, which takes the bearer token or the API key for the user's name.</summary>
internal sealed class TestLogin(IOptionsMonitor<AuthenticationSchemeOptions> options, ILoggerFactory logs, UrlEncoder encoder)
    : AuthenticationHandler<AuthenticationSchemeOptions>(options, logs, encoder)
{
    /// <summary>Adds the login, the policy "operators" for olga, and the policy "customers" for every user.</summary>
    public static AuthorizationBuilder AddTo(IServiceCollection services)
    {
        services.AddAuthentication("test").AddScheme<AuthenticationSchemeOptions, TestLogin>("test", null);
        return services.AddAuthorizationBuilder().AddPolicy("operators", policy => policy.RequireUserName("olga"))
            .AddPolicy("customers", policy => policy.RequireAuthenticatedUser());
    }

    protected override Task<AuthenticateResult> HandleAuthenticateAsync() => Task.FromResult(
        (((string?)Request.Headers.Authorization)?["Bearer ".Length..] ?? Request.Headers["X-Api-Key"]) is { } name
            ? AuthenticateResult.Success(new(new(new ClaimsIdentity([new Claim(ClaimTypes.Name, name)], "test")), "test"))
            : AuthenticateResult.NoResult());
}
