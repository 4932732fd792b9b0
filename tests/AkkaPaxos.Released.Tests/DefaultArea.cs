[assembly: AssemblyTrait("Area", "upgrade")]
