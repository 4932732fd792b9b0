using Mono.Cecil;

namespace AkkaPaxos.Tests;

/// <summary>Which types the code of an assembly names. A nested type counts as the outermost one around it.</summary>
internal static class TypeUses
{
    public static List<(TypeReference Type, TypeReference Target)> In(System.Reflection.Assembly assembly)
    {
        using var module = ModuleDefinition.ReadModule(assembly.Location);
        return
        [
            .. from type in module.Types
               from target in NamedIn(type).SelectMany(Parts).Distinct().DistinctBy(target => target.FullName)
               select (type, target),
        ];
    }

    private static IEnumerable<TypeReference> NamedIn(TypeDefinition type) =>
    [
        type.BaseType,
        .. type.Interfaces.Select(implemented => implemented.InterfaceType),
        .. type.CustomAttributes.Select(attribute => attribute.AttributeType),
        .. type.Fields.Select(field => field.FieldType),
        .. type.Methods.SelectMany(NamedIn),
        .. type.NestedTypes.SelectMany(NamedIn),
    ];

    private static IEnumerable<TypeReference> NamedIn(MethodDefinition method) =>
    [
        method.ReturnType,
        .. method.Parameters.Select(parameter => parameter.ParameterType),
        .. method.Body?.Variables.Select(variable => variable.VariableType) ?? [],
        .. method.Body?.Instructions.SelectMany(instruction => NamedBy(instruction.Operand)) ?? [],
    ];

    private static IEnumerable<TypeReference> NamedBy(object operand) => operand switch
    {
        TypeReference type => [type],
        GenericInstanceMethod method => [method.DeclaringType, .. method.GenericArguments],
        MemberReference member => [member.DeclaringType],
        _ => [],
    };

    private static IEnumerable<TypeReference> Parts(TypeReference type) => type switch
    {
        null or GenericParameter or FunctionPointerType => [],
        GenericInstanceType generic => generic.GenericArguments.Prepend(generic.ElementType).SelectMany(Parts),
        TypeSpecification wrapper => Parts(wrapper.ElementType),
        { IsNested: true } => Parts(type.DeclaringType),
        _ => [type],
    };
}
