namespace AkkaPaxos.Gateway;

/// <summary>The store's size as etcd's clients expect it.</summary>
internal static class EtcdSize
{
    /// <summary>etcd's file is never empty, so etcdctl and the usual alerts divide by its size.</summary>
    public static long Of(long bytes) => Math.Max(bytes, 1);
}
