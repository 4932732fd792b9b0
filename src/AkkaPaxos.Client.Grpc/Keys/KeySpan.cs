using Google.Protobuf;

namespace AkkaPaxos.Client.Grpc;

/// <summary>One key or all keys with a prefix, as etcd's <c>key</c> and <c>range_end</c>.</summary>
internal readonly record struct KeySpan(ByteString Key, ByteString End)
{
    private static readonly ByteString Unbounded = ByteString.CopyFrom(0);

    public static KeySpan Single(string key)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        return new(ByteString.CopyFromUtf8(key), ByteString.Empty);
    }

    public static KeySpan Prefix(string prefix)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        if (prefix.Length == 0) return new(Unbounded, Unbounded);
        var key = ByteString.CopyFromUtf8(prefix);
        var end = key.ToByteArray();
        end[^1]++; // UTF-8 never contains 0xFF
        return new(key, ByteString.CopyFrom(end));
    }
}
