[assembly: AssemblyTrait("Area", "tools")]
