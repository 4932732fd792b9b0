using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;

namespace AkkaPaxos.Node;

/// <summary>Refuses an assembly that was built against a newer AkkaPaxos or .NET, before a role fails in the middle of a run.</summary>
internal static class AssemblyCompatibility
{
    /// <exception cref="FileLoadException">The assembly needs a higher major version.</exception>
    public static void RequireVersions(MetadataReader metadata)
    {
        foreach (var reference in metadata.AssemblyReferences.Select(metadata.GetAssemblyReference))
        {
            var (product, own) = metadata.GetString(reference.Name) switch
            {
                "AkkaPaxos" => ("AkkaPaxos", typeof(AssemblyCompatibility).Assembly.GetName().Version!),
                "System.Runtime" => (".NET", Environment.Version),
                _ => (null, reference.Version),
            };
            if (reference.Version.Major > own.Major)
                throw new FileLoadException($"was built against {product} {reference.Version.Major}, but this program has {product} "
                    + $"{own.Major}; update the program, or rebuild the assembly");
        }
    }

    /// <summary>
    /// Resolves every type and member of AkkaPaxos that the assembly uses. Releases of one major version share their assembly version, so
    /// only this tells them apart.
    /// </summary>
    /// <exception cref="FileLoadException">One of them is missing.</exception>
    public static void RequireMembers(MetadataReader metadata, Module module)
    {
        foreach (var type in metadata.TypeReferences.Where(type => IsOurs(metadata, type)))
            Require(NameOf(type), () => module.ResolveType(MetadataTokens.GetToken(type)));
        foreach (var handle in metadata.MemberReferences)
            if (metadata.GetMemberReference(handle) is var member && IsOurs(metadata, member.Parent))
                Require($"{NameOf((TypeReferenceHandle)member.Parent)}.{metadata.GetString(member.Name)}",
                    () => module.ResolveMember(MetadataTokens.GetToken(handle)));

        string NameOf(TypeReferenceHandle type) => metadata.GetString(metadata.GetTypeReference(type).Name);
    }

    private static bool IsOurs(MetadataReader metadata, EntityHandle scope) => scope.Kind switch
    {
        HandleKind.TypeReference => IsOurs(metadata, metadata.GetTypeReference((TypeReferenceHandle)scope).ResolutionScope),
        HandleKind.AssemblyReference =>
            metadata.GetString(metadata.GetAssemblyReference((AssemblyReferenceHandle)scope).Name).Split('.')[0] == "AkkaPaxos",
        _ => false,
    };

    private static void Require(string name, Func<MemberInfo?> resolve)
    {
        try
        {
            resolve();
        }
        catch (Exception e) when (e is FileNotFoundException or ArgumentException)
        {
            // Inconclusive: it needs a generic context, or a package such as xunit that only the assembly's tests use.
        }
        catch (Exception e) when (e is TypeLoadException or MissingMemberException)
        {
            throw new FileLoadException($"uses {name}, which AkkaPaxos {LibraryVersion.Text} lacks, so it was built against a newer "
                + "version; update the program, or rebuild the assembly against this version");
        }
    }
}
