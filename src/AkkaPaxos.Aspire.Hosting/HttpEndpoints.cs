using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Dotnet;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;

namespace Aspire.Hosting;

/// <summary>Gives an instance its own port for each of the service's <c>Kestrel:Endpoints</c>, which Aspire would give to all.</summary>
internal static class HttpEndpoints
{
    /// <summary>The endpoint that every instance has, for HTTP/1.1 without TLS.</summary>
    public const string Plain = "http";

    private sealed record Listener(string Key, string Scheme, bool HasHttp1);

    public static void AddTo(IResourceBuilder<DotnetProjectResource> instance, IProjectMetadata project)
    {
        instance.WithHttpEndpoint(name: Plain);
        var listeners = ListenersOf(project, instance.ApplicationBuilder.Environment.EnvironmentName);
        if (listeners.Count == 0) return;
        var plain = listeners.Find(listener => listener is { Scheme: "http", HasHttp1: true });
        if (plain is null)
        {
            listeners.Add(plain = new("Aspire", "http", HasHttp1: true));
            instance.WithEnvironment($"Kestrel__Endpoints__{plain.Key}__Protocols", "Http1");
        }
        var secure = listeners.Find(listener => listener.Scheme == "https");
        foreach (var listener in listeners)
        {
            var name = listener == plain || listener == secure ? listener.Scheme : NameOf(listener.Key);
            if (listener != plain) instance.WithEndpoint(scheme: listener.Scheme, name: name);
            var port = instance.GetEndpoint(name).Property(EndpointProperty.TargetPort);
            instance.WithEnvironment($"Kestrel__Endpoints__{listener.Key}__Url",
                ReferenceExpression.Create($"{listener.Scheme}://localhost:{port}"));
        }
        instance.WithEnvironment(context => context.EnvironmentVariables.Remove("ASPNETCORE_URLS")); // Kestrel would warn that it is unused
    }

    private static string NameOf(string key) => key.ToLowerInvariant() is "http" or "https" or "akka" ? $"kestrel-{key}"
        : string.Concat(key.Select(character => char.IsAsciiLetterOrDigit(character) ? character : '-'));

    private static List<Listener> ListenersOf(IProjectMetadata project, string environment)
    {
        var kestrel = new ConfigurationBuilder().SetBasePath(Path.GetDirectoryName(project.ProjectPath)!)
            .AddJsonFile("appsettings.json", optional: true).AddJsonFile($"appsettings.{environment}.json", optional: true).Build()
            .GetSection("Kestrel");
        return
        [
            .. from endpoint in kestrel.GetSection("Endpoints").GetChildren()
               where endpoint["Url"] is not null
               let protocols = endpoint["Protocols"] ?? kestrel["EndpointDefaults:Protocols"] ?? "Http1"
               select new Listener(endpoint.Key, BindingAddress.Parse(endpoint["Url"]!).Scheme.ToLowerInvariant(), protocols.Contains('1')),
        ];
    }
}
