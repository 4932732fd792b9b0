[assembly: AssemblyTrait("Area", "experiments")]
