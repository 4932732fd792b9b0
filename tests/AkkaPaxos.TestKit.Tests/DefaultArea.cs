[assembly: AssemblyTrait("Area", "simulation")]
