<!-- What the native build reaches only by reflection. Native.props lists whole assemblies. -->
<linker>
  <!-- Settings name classes, and Akka creates actors and extensions from their types. -->
  <assembly fullname="Akka">
    <type fullname="*"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="Akka.Cluster">
    <type fullname="*"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="Akka.Persistence">
    <type fullname="*"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="AkkaPaxos">
    <type fullname="*"><method name=".ctor" /><method name="Snapshot" /></type>
  </assembly>
  <assembly fullname="AkkaPaxos.Gateway">
    <type fullname="*"><method name=".ctor" /></type>
  </assembly>
  <assembly fullname="AkkaPaxos.Cli">
    <type fullname="AkkaPaxos.Cli.NodeLogger" />
  </assembly>
  <assembly fullname="DotNetty.Codecs">
    <type fullname="DotNetty.Codecs.ByteToMessageDecoder" />
    <type fullname="DotNetty.Codecs.LengthField*" />
    <type fullname="DotNetty.Codecs.MessageTo*" />
  </assembly>
  <assembly fullname="DotNetty.Handlers">
    <type fullname="DotNetty.Handlers.Logging.LoggingHandler" />
    <type fullname="DotNetty.Handlers.Tls.TlsHandler" />
  </assembly>
</linker>
