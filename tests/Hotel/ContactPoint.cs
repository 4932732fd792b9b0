using System.Net;
using Akka.Actor;
using Akka.Http.Dsl;
using Akka.Management.Cluster.Bootstrap;
using Akka.Management.Dsl;
using Ceen.Httpd;

namespace Hotel;

/// <summary>
/// Starts Cluster Bootstrap and serves its routes, as <c>AkkaManagement.Start</c> does. That method works only with Ceen.Httpd 0.9.9, which
/// some feeds lack.
/// </summary>
internal static class ContactPoint
{
    public static Task StartAsync(ActorSystem system, IPEndPoint endpoint)
    {
        var bootstrap = ClusterBootstrap.Get(system);
        var routes = bootstrap.Routes(ManagementRouteProviderSettings.Create(new Uri($"http://{endpoint}"), readOnly: true));
        var server = HttpServer.ListenAsync(endpoint, usessl: false, new ServerConfig { Router = new AkkaRouter(system, routes) });
        return server.IsFaulted ? server : bootstrap.Start();
    }
}
