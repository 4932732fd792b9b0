using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>Which node and groups may use a data folder.</summary>
public sealed class DataFolderTests : IDisposable
{
    private const string Machine = "state-machine = \"AkkaPaxos.Tests.ListMachine, AkkaPaxos.Tests\"";
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private string LockPath => Path.Combine(_folder, "node.lock");

    /// <summary>The group "default" stands for <c>akkapaxos.state-machine</c>.</summary>
    private IReadOnlyList<PaxosSettings> Settings(string groups, int node = 1) =>
        PaxosSettings.OfGroups(ConfigurationFactory.ParseString($$"""
        akkapaxos {
          node-id = {{node}}
          members = [{ id = 1, address = "akka.tcp://a@h:1" }, { id = 2, address = "akka.tcp://a@h:2" }]
          data-directory = {{HoconText.Quote(_folder)}}
          {{string.Join('\n', groups.Split(' ').Select(name => name == "default" ? Machine : $"groups.{name}.{Machine}"))}}
        }
        """));

    private string? Warning(string groups, int node = 1)
    {
        using var folder = DataFolder.Take(_folder, Settings(groups, node)[0]);
        folder.Bind();
        return folder.Warning;
    }

    private string Refusal(string groups, int node = 1) => Assert.ThrowsAny<ConfigurationException>(() => Warning(groups, node)).Message;

    [Fact]
    public void Git_ignores_a_folder_below_the_working_directory()
    {
        var relative = $"data-{Guid.NewGuid():N}";
        try
        {
            foreach (var folder in (string[])[relative, _folder]) DataFolder.Take(folder, null).Dispose();
            var ignore = Path.Combine(relative, ".gitignore");
            Assert.Equal("*\n", File.ReadAllText(ignore));
            Assert.False(File.Exists(Path.Combine(_folder, ".gitignore")));
            File.WriteAllText(ignore, "the user's");
            DataFolder.Take(relative, null).Dispose();
            Assert.Equal("the user's", File.ReadAllText(ignore));
        }
        finally
        {
            Directory.Delete(relative, recursive: true);
        }
    }

    [FactOnLinux]
    public void Files_in_memory_are_not_reported_as_durable()
    {
        var memory = Directory.CreateDirectory($"/dev/shm/akkapaxos-{Guid.NewGuid():N}");
        var disk = Directory.CreateDirectory($"data-{Guid.NewGuid():N}");
        try
        {
            Assert.Equal([DurabilityLevel.Relaxed, DurabilityLevel.Relaxed], Levels(memory.FullName));
            Assert.Equal([DurabilityLevel.Full, DurabilityLevel.Full], Levels(disk.Name));
        }
        finally
        {
            memory.Delete(recursive: true);
            disk.Delete(recursive: true);
        }

        static DurabilityLevel[] Levels(string folder)
        {
            var log = ConfigurationFactory.ParseString(
                $"akkapaxos.journal-log {{ segment-bytes = 64 KiB, directory = {HoconText.Quote(StoreFiles.LogIn(folder))} }}");
            var snapshots = $"{StoreFiles.Sqlite(folder, StoreFiles.SnapshotsName)};Pooling=False";
            return [StoreFiles.OpenLog(log.WithFallback(PaxosSettings.DefaultConfig()), isRelaxed: false).Level,
                StoreFiles.OpenSqlite("snapshot-store", snapshots, isRelaxed: false).Level];
        }
    }

    [Fact]
    public void A_node_starts_if_it_cannot_record_its_machine_but_not_if_it_cannot_record_its_storage()
    {
        File.CreateSymbolicLink(Path.Combine(_folder, "node.host"), "missing/file");
        using var folder = DataFolder.Take(_folder, Settings("bills")[0]);

        Directory.CreateDirectory(Path.Combine(_folder, "node.own-storage"));
        Assert.Contains($"{_folder} cannot be written", Assert.ThrowsAny<ConfigurationException>(folder.RecordOwnStorage).Message);
    }

    [Fact]
    public void Adding_groups_leaves_the_lock_file_as_earlier_releases_expect_it()
    {
        foreach (var groups in (string[])["bills orders", "audit bills orders", "default audit bills orders"]) Assert.Null(Warning(groups));
        Assert.Equal("node 1 of group bills\n", File.ReadAllText(LockPath));
    }

    [Fact]
    public void A_removed_group_is_reported_until_it_is_configured_again()
    {
        Assert.Null(Warning("bills orders"));
        for (var start = 0; start < 2; start++) Assert.Contains("has data of group bills, which is not configured", Warning("orders"));
        Assert.Null(Warning("bills orders"));
    }

    [Theory]
    [InlineData("replicas = 3", false), InlineData("", true)]
    public void Other_groups_of_a_set_are_reported_unless_a_regrouping_may_have_created_them(string placed, bool isReported)
    {
        using (var first = DataFolder.Take(_folder, Entities(3))) first.Bind();

        using var folder = DataFolder.Take(_folder, Entities(2));

        Assert.Equal(isReported, folder.Warning?.Contains("has data of group carts-3,") == true);

        PaxosSettings Entities(int count) => PaxosSettings.OfGroups(ConfigurationFactory.ParseString($$"""
            akkapaxos {
              node-id = 1
              members = [{ id = 1, address = "akka.tcp://a@h:1" }]
              data-directory = {{HoconText.Quote(_folder)}}
              groups.carts.{{Machine}}
              groups.carts.count = {{count}}
              groups.carts { {{placed}} }
            }
            """))[0];
    }

    [Fact]
    public void A_folder_belongs_to_no_node_until_it_is_bound()
    {
        DataFolder.Take(_folder, Settings("bills")[0]).Dispose();
        Assert.Null(DataFolder.FindOwner(_folder));

        Assert.Null(Warning("orders", node: 2));
        Assert.Contains("belongs to node 2 of group orders,", Refusal("bills"));
    }

    [Fact]
    public void Another_node_is_refused_and_told_to_keep_the_folder()
    {
        Assert.Null(Warning("bills orders"));
        Assert.EndsWith("belongs to node 1 of group bills, orders, and this is node 2 of group bills: correct akkapaxos.node-id, or set "
            + "akkapaxos.data-directory to the directory of node 2; keep this directory, which has the data of node 1", Refusal("bills",
                2));
    }

    [Fact]
    public void A_node_with_none_of_the_folders_groups_is_refused_and_changes_nothing()
    {
        Assert.Null(Warning("bills orders"));
        Assert.Contains("the group audit would start empty, while this release removes bills", Refusal("audit"));
        Assert.Null(Warning("bills orders"));
    }

    [Fact]
    public void A_release_that_removes_one_group_and_adds_another_is_refused_until_it_keeps_the_name()
    {
        Assert.Null(Warning("bills orders"));
        for (var start = 0; start < 2; start++)
            Assert.Matches("the group sales would start empty, while this release removes orders, .*restore that name.*earlier release",
                Refusal("bills sales"));
        Assert.Null(Warning("bills orders"));
    }

    [Theory, InlineData("bills"), InlineData("bills orders sales")]
    public void A_group_may_be_removed_in_one_release_and_another_added_in_a_different_one(string between)
    {
        Warning("bills orders");
        Warning(between);
        Assert.Contains("has data of group orders", Warning("bills sales"));
    }

    [Fact]
    public void A_folder_that_records_only_its_first_group_may_lose_that_group()
    {
        File.WriteAllText(LockPath, "node 1 of group bills\n");
        Assert.Contains("the group default would start empty, while this release removes bills", Refusal("default"));
        Assert.Contains("has data of group bills", Warning("orders"));
    }

    [Fact]
    public void Only_a_group_added_after_the_data_was_set_aside_may_bootstrap()
    {
        Assert.False(DataFolder.IsAddedAfterSetAside(Settings("audit")[0]));
        string aside;
        using (var folder = DataFolder.Take(_folder, Settings("bills")[0])) aside = folder.SetAside("a test");
        Assert.Equal([true, false], Settings("audit bills").Select(DataFolder.IsAddedAfterSetAside));
        File.Delete(Path.Combine(aside, "node.groups")); // as an earlier release leaves it
        Assert.False(DataFolder.IsAddedAfterSetAside(Settings("audit")[0]));
    }
}
