using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

/// <summary>Recognizes operations whose results depend on the version of .NET, or on the platform and its databases.</summary>
internal static class RuntimeDependence
{
    private const string InCaller = "do that in the caller and pass the result in the command";

    // These call the platform's C library, or use the processor's own instructions.
    private static readonly HashSet<string> Approximations =
    [
        .. ("Acos Acosh AcosPi Asin Asinh AsinPi Atan Atan2 Atan2Pi Atanh AtanPi Cbrt Cos Cosh CosPi Exp Exp10 Exp10M1 Exp2 Exp2M1 ExpM1 "
            + "Hypot Log Log10 Log10P1 Log2 Log2P1 LogP1 Pow RootN Sin SinCos SinCosPi Sinh SinPi Tan Tanh TanPi ConvertToIntegerNative "
            + "MaxNative MinNative ClampNative MultiplyAddEstimate ReciprocalEstimate ReciprocalSqrtEstimate Lerp").Split(' '),
    ];

    private static readonly HashSet<string> Databases =
    [
        .. ("FindSystemTimeZoneById TryFindSystemTimeZoneById GetSystemTimeZones ConvertTimeBySystemTimeZoneId".Split(' '))
            .Select(name => $"System.TimeZoneInfo.{name}"),
        "NodaTime.DateTimeZoneProviders.Tzdb", "NodaTime.DateTimeZoneProviders.Bcl",
    ];

    /// <summary>What to do instead; null if the operation gives the same result everywhere.</summary>
    public static string? RemedyFor(IOperation operation)
    {
        if (ConvertsInexactly(operation))
            return "Keep the number in a decimal from the start, or convert it through its text, as in "
                + "decimal.Parse(x.ToString(), NumberStyles.Float)";
        if (operation.Symbol() is not { ContainingType: { } type } member) return null;
        var arguments = operation.Arguments().ToList();
        if (IsMath(type) && arguments.Count > 0 && IsBinary(arguments[0].Parameter?.Type))
        {
            if (member.Name == "Round" && arguments.Exists(argument => argument.Parameter?.Name == "digits"))
                return "Round a decimal, or round to a whole number as in Math.Round(x * 100) / 100";
            if (Approximations.Contains(member.Name) && !IsPowerOfTwo(member, arguments))
                return $"Compute with decimals, integers or the basic operators, or {InCaller}";
        }
        if (Databases.Contains(member.FullName()))
            return $"Use a fixed offset, store the zone's rules with TimeZoneInfo.ToSerializedString, or {InCaller}";
        if (type.Is("System.Globalization.CultureInfo") && member.Name is ".ctor" or "GetCultureInfo" or "CreateSpecificCulture")
            return $"Use CultureInfo.InvariantCulture, or {InCaller}";
        return member.FullName() is "System.Environment.NewLine" or "System.Text.StringBuilder.AppendLine" ? "Append '\\n' instead" : null;
    }

    private static bool ConvertsInexactly(IOperation operation) => operation switch
    {
        IConversionOperation conversion => IsInexact(conversion.Operand.Type, conversion.Type),
        IObjectCreationOperation { Arguments.Length: 1 } creation => IsInexact(creation.Arguments[0].Parameter?.Type, creation.Type),
        IInvocationOperation { Arguments.Length: 1, TargetMethod: var method } =>
            (method.ContainingType.Is("System.Convert") || method.Name is "ToDouble" or "ToSingle" or "CreateChecked"
                or "CreateSaturating" or "CreateTruncating" && method.ContainingType.IsIn("System"))
            && IsInexact(method.Parameters[0].Type, method.ReturnType),
        _ => false,
    };

    private static bool IsInexact(ITypeSymbol? from, ITypeSymbol? to)
    {
        (from, to) = (WithoutNull(from), WithoutNull(to));
        return IsBinary(from) ? to.Is("System.Decimal")
            : IsBinary(to) && (from.Is("System.Decimal") || from.Is("System.Numerics.BigInteger"));
    }

    // It is exact everywhere, and common in backoffs.
    private static bool IsPowerOfTwo(ISymbol member, List<IArgumentOperation> arguments) =>
        member.Name == "Pow" && arguments[0].Value.ConstantValue.Value is 2.0 or 2f && !IsBinary(arguments[1].Value.Unwrap().Type);

    private static bool IsMath(ITypeSymbol type) => type.Is("System.Math") || type.Is("System.MathF") || IsBinary(type);

    private static bool IsBinary(ITypeSymbol? type) => type.Is("System.Double") || type.Is("System.Single") || type.Is("System.Half");

    private static ITypeSymbol? WithoutNull(ITypeSymbol? type) =>
        type.Is("System.Nullable") ? ((INamedTypeSymbol)type!).TypeArguments[0] : type;
}
