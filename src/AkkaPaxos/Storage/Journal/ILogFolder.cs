namespace AkkaPaxos.Journal;

/// <summary>
/// A folder of segments, with only those operations that the log needs. So a test can put a folder in its place that fails, lies about
/// syncs, or forgets what was not synced.
/// </summary>
internal interface ILogFolder : IDisposable
{
    /// <summary>The unit that a power failure may destroy while any part of it is written. No two commits share one.</summary>
    int BlockBytes => Frame.Alignment;

    /// <summary>The path of a file in the folder, for messages.</summary>
    string PathOf(string name);

    /// <summary>The names of the folder's files, in no order.</summary>
    IReadOnlyList<string> Names();

    /// <summary>
    /// Creates a file of zeros, in the place of one that may be there. Its size and space are on disk when this returns, so that a later
    /// sync has no new size to write.
    /// </summary>
    /// <exception cref="IOException">The file cannot be created, and nothing of it is left.</exception>
    ILogFile Create(string name, long size);

    /// <summary>Opens a file.</summary>
    ILogFile Open(string name);

    /// <summary>Gives a file another name, and removes a file that has this name. The change is on disk after <see cref="Sync"/>.</summary>
    void Rename(string from, string to);

    /// <summary>Removes a file. The change is on disk after <see cref="Sync"/>.</summary>
    void Delete(string name);

    /// <summary>Puts the names of the folder's files on disk.</summary>
    void Sync();
}

/// <summary>A file of a log's folder.</summary>
internal interface ILogFile : IDisposable
{
    /// <summary>The size of the file in bytes, which never changes.</summary>
    long Length { get; }

    /// <summary>An offset from which the file is known to have only zeros.</summary>
    long ZerosFrom => Length;

    /// <summary>Fills a buffer from an offset on. The file must have that many bytes.</summary>
    void Read(Span<byte> into, long at);

    /// <summary>Whether the device itself is known to have these bytes, and not only the page cache.</summary>
    bool IsOnDevice(ReadOnlySpan<byte> bytes, long at) => false;

    /// <summary>Whether the file is known to have been deleted, or moved away from its path.</summary>
    bool IsGoneFrom(string path) => false;

    /// <summary>Writes within the file's size.</summary>
    void Write(ReadOnlySpan<byte> bytes, long at);

    /// <summary>Like <see cref="Write"/>, but may replace any bytes after the written ones with zeros.</summary>
    void Append(ReadOnlySpan<byte> bytes, long at) => Write(bytes, at);

    /// <summary>
    /// Puts on disk what was written. After a failure, anything that was written since the last success may be on disk or not.
    /// </summary>
    void Sync();
}
