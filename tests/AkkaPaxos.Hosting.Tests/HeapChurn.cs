using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>Starts a node, keeps replacing 120 MiB of objects, and prints the peak of the heap with a full gen0, in MiB.</summary>
internal static class HeapChurn
{
    public const string Command = "heap-churn";

    public static async Task RunAsync(string address)
    {
        var options = new PaxosOptions { NodeId = 1, StateMachine = typeof(Counter), DataDirectory = "node" };
        options.Members[1] = address;
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddAkka("my-app", akka => akka.WithPaxos(options)).AddPaxos();
        using var host = builder.Build();
        await host.StartAsync();

        var (live, random, peak, previous) = (new byte[3072][], new Random(1), 0L, 0L);
        for (var mib = 0; mib < 1000; mib++)
        {
            for (var i = 0; i < 25; i++) live[random.Next(live.Length)] = new byte[40 << 10];
            GC.WaitForPendingFinalizers(); // so that the result does not depend on the scheduling of threads
            if (GC.GetGCMemoryInfo() is not { Concurrent: false } heap) continue;
            // One sample can fall between a collection and the compaction that it triggers, so a size must be seen twice.
            var size = heap.HeapSizeBytes + heap.GenerationInfo[0].SizeBeforeBytes;
            peak = Math.Max(peak, Math.Min(previous, size));
            previous = size;
        }
        Console.WriteLine($"peak {peak >> 20}");
        await host.StopAsync();
    }
}
