[assembly: AssemblyTrait("Area", "services")]
