using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests;

public sealed class ContentRootTests : HostTestBase
{
    [FactOnLinux]
    public async Task The_hosts_watcher_ignores_the_data_directory_and_still_reloads_settings()
    {
        var root = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
        var data = Directory.CreateDirectory(Path.Combine(root, "data")).FullName;
        var inode = $" ino:{long.Parse((await Programs.Run(root, ["stat", "--format=%i", data])).Output):x} ";
        var builder = Host.CreateApplicationBuilder(
            new HostApplicationBuilderSettings { ContentRootPath = root, Args = [$"AkkaPaxos:DataDirectory={data}"] });
        builder.AddPaxos().AddStateMachine<Counter>();
        await Eventually.Holds(IsWatched);

        var host = await Start(builder);

        await Eventually.Holds(() => !IsWatched());
        await File.WriteAllTextAsync(Path.Combine(root, "appsettings.json"), """{ "Color": "red" }""");
        await Eventually.Holds(() => builder.Configuration["Color"] == "red");
        await host.StopAsync();
        Directory.Delete(root, recursive: true);

        bool IsWatched() => new DirectoryInfo("/proc/self/fd").GetFileSystemInfos().Any(file =>
        {
            try
            {
                return file.LinkTarget == "anon_inode:inotify" && File.ReadAllText($"/proc/self/fdinfo/{file.Name}").Contains(inode);
            }
            catch (IOException)
            {
                return false; // another test has closed it
            }
        });
    }
}
