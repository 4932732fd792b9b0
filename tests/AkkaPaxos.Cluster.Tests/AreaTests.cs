using System.Reflection;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>The parts of the full suite select tests by area, so none of them would run a test that has no area.</summary>
[Trait("Area", "disks")]
public sealed class AreaTests
{
    [Fact]
    public void Every_test_class_of_this_project_has_an_area() => Assert.Empty(
        from type in Assembly.GetExecutingAssembly().GetTypes()
        where !type.IsAbstract && type.GetMethods().Any(method => method.IsDefined(typeof(FactAttribute)))
        where !type.CustomAttributes.Any(attribute => attribute.ConstructorArguments is [{ Value: "Area" }, _])
        select type.Name);

    [Fact]
    public void Every_other_test_project_has_a_default_area() => Assert.Empty(
        from directory in Directory.GetDirectories(Repository.PathOf("tests"))
        let name = Path.GetFileName(directory)
        where name != Assembly.GetExecutingAssembly().GetName().Name
        where Directory.GetFiles(directory, "*.csproj").Any(project => File.ReadAllText(project).Contains("<IsTestProject>true"))
        where !File.Exists(Path.Combine(directory, "DefaultArea.cs"))
        select name);
}
