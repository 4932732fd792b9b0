[assembly: AssemblyTrait("Area", "core")]
