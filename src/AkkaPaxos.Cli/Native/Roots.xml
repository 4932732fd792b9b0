<!-- Single types that the native build reaches only by reflection. Native.props lists whole assemblies. -->
<linker>
  <assembly fullname="AkkaPaxos.Cli">
    <type fullname="AkkaPaxos.Cli.NodeLogger" />
    <type fullname="AkkaPaxos.Cli.MemberLookup/Receiver" />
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
