using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Dotnet;

namespace Aspire.Hosting;

/// <summary>Adds AkkaPaxos services to an Aspire application.</summary>
public static class PaxosClusterExtensions
{
    private const string Loopback = "127.0.0.1";
    private const int MaxInstances = 9;
    private const int LinksOffset = 1000;

    private sealed record ClusterName(string Name) : IResourceAnnotation;

    /// <summary>Runs a project that calls <c>AddPaxos</c> as a cluster on this machine, with fixed groups, placed ones or both.</summary>
    /// <remarks>Each instance is a resource, because Aspire's replicas have no stable address or directory.</remarks>
    /// <param name="builder">The application.</param>
    /// <param name="name">The prefix of the instances' names, which end in <c>-1</c>, <c>-2</c> and so on.</param>
    /// <param name="path">The service's project, absolute or relative to the AppHost.</param>
    /// <param name="configure">Changes the defaults.</param>
    /// <returns>The instances, each with the endpoints <c>http</c> and <c>akka</c>.</returns>
    /// <exception cref="ArgumentException">An option is out of range, or another resource has one of the ports.</exception>
    /// <exception cref="NotSupportedException">The application is being published.</exception>
    public static IReadOnlyList<IResourceBuilder<DotnetProjectResource>> AddPaxosCluster(
        this IDistributedApplicationBuilder builder, string name, string path, Action<PaxosClusterOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentException.ThrowIfNullOrEmpty(path);
        if (builder.ExecutionContext.IsPublishMode)
            throw new NotSupportedException(
                $"{name}: a local cluster cannot be published; add it only if ExecutionContext.IsRunMode, and deploy with the Helm chart");
        var options = new PaxosClusterOptions();
        configure?.Invoke(options);
        if (WhyInvalid(builder, options) is { } problem) throw new ArgumentException($"{name}: {problem}");
        return [.. Enumerable.Range(1, options.Instances).Select(id => AddInstance(builder, name, path, id, options))];
    }

    /// <summary>Lets service discovery resolve the cluster's name, as in <c>http://market</c>, to all of its instances.</summary>
    /// <typeparam name="T">The client's resource.</typeparam>
    /// <param name="builder">The client.</param>
    /// <param name="cluster">The result of <see cref="AddPaxosCluster"/>.</param>
    public static IResourceBuilder<T> WithReference<T>(this IResourceBuilder<T> builder,
        IReadOnlyList<IResourceBuilder<DotnetProjectResource>> cluster) where T : IResourceWithEnvironment
    {
        ArgumentNullException.ThrowIfNull(cluster);
        foreach (var instance in cluster)
            builder.WithReference(instance,
                instance.Resource.TryGetLastAnnotation<ClusterName>(out var of) ? of.Name : instance.Resource.Name);
        return builder;
    }

    /// <summary>Starts a resource once all instances of a cluster are ready.</summary>
    /// <typeparam name="T">The client's resource.</typeparam>
    /// <param name="builder">The client.</param>
    /// <param name="cluster">The result of <see cref="AddPaxosCluster"/>.</param>
    public static IResourceBuilder<T> WaitFor<T>(this IResourceBuilder<T> builder,
        IReadOnlyList<IResourceBuilder<DotnetProjectResource>> cluster) where T : IResourceWithWaitSupport
    {
        ArgumentNullException.ThrowIfNull(cluster);
        foreach (var instance in cluster) builder.WaitFor(instance);
        return builder;
    }

    private static string? WhyInvalid(IDistributedApplicationBuilder builder, PaxosClusterOptions options)
    {
        if (options.Instances is < 1 or > MaxInstances) return $"Instances is {options.Instances}; set it to 1 to {MaxInstances}";
        var maxPort = ushort.MaxValue - LinksOffset - options.Instances + 1;
        if (options.FirstPort < 1 || options.FirstPort > maxPort) return $"FirstPort is {options.FirstPort}; set it to 1 to {maxPort}";
        if (string.IsNullOrWhiteSpace(options.DataDirectory)) return "DataDirectory is empty; set it to a path";
        if (options.ReadinessPath is not (null or ['/', ..])) return "ReadinessPath must start with a slash, or be null";
        return (
            from resource in builder.Resources
            from endpoint in resource.Annotations.OfType<EndpointAnnotation>()
            where endpoint.Port >= options.FirstPort && endpoint.Port < options.FirstPort + options.Instances
            select $"{resource.Name} already has port {endpoint.Port}; set another FirstPort").FirstOrDefault();
    }

    private static IResourceBuilder<DotnetProjectResource> AddInstance(IDistributedApplicationBuilder builder, string cluster, string path,
        int id, PaxosClusterOptions options)
    {
        var (name, port) = ($"{cluster}-{id}", options.FirstPort + id - 1);
        // A launch profile would give all instances the same HTTP port. Peers must reach a node at its own address, without a proxy.
        var instance = builder
            .AddDotnetProject(name, path, project => project.ExcludeLaunchProfile = project.ExcludeKestrelEndpoints = true)
            .WithAnnotation(new ClusterName(cluster))
            .WithEndpoint(port: port, targetPort: port, scheme: "tcp", name: "akka", isProxied: false);
        HttpEndpoints.AddTo(instance, instance.Resource.Annotations.OfType<IProjectMetadata>().Single());
        if (options.ReadinessPath is { } probe) instance.WithHttpHealthCheck(probe, endpointName: HttpEndpoints.Plain);
        return instance.WithEnvironment(context =>
        {
            var variables = context.EnvironmentVariables;
            variables["DOTNET_ENVIRONMENT"] = builder.Environment.EnvironmentName;
            variables["AkkaPaxos__NodeId"] = $"{id}";
            variables["AkkaPaxos__DataDirectory"] = Path.GetFullPath(Path.Combine(builder.AppHostDirectory, options.DataDirectory, name));
            variables["AkkaPaxos__Placement__Bootstrap"] = "true"; // the cluster is a developer's, whatever its environment
            variables["AkkaPaxos__OverrideRemoting"] = "true";
            variables["Akka__Remote__DotNetty__Tcp__Hostname"] = Loopback;
            variables["Akka__Remote__DotNetty__Tcp__Port"] = $"{port}";
            // These discard the lists of the service's own settings, which may be longer and name production nodes.
            variables["AkkaPaxos__Members"] = "[]";
            variables["Akka__Cluster__SeedNodes"] = "[]";
            for (var i = 0; i < options.Instances; i++)
            {
                variables[$"AkkaPaxos__Members__{i + 1}"] = $"{Loopback}:{options.FirstPort + i}";
                variables[$"Akka__Cluster__SeedNodes__{i}"] = $"akka.tcp://akkapaxos@{Loopback}:{options.FirstPort + i}";
            }
        });
    }
}

/// <summary>A local cluster of a service. Its data records the members, so delete that if you change the instances or ports.</summary>
public sealed class PaxosClusterOptions
{
    /// <summary>The number of instances, from 1 to 9; by default 3. Placed groups need at least as many as they have replicas.</summary>
    public int Instances { get; set; } = 3;

    /// <summary>The first instance's peer port; by default 4053. The others take the next ones, and each also its port plus 1000.</summary>
    public int FirstPort { get; set; } = 4053;

    /// <summary>The parent of the instances' data directories, absolute or relative to the AppHost; by default <c>data</c>.</summary>
    public string DataDirectory { get; set; } = "data";

    /// <summary>The HTTP path of the health check; null for none. The default, <c>/paxos/readyz</c>, needs <c>MapPaxos</c>.</summary>
    public string? ReadinessPath { get; set; } = "/paxos/readyz";
}
