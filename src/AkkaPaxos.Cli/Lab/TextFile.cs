using System.Text;

namespace AkkaPaxos.Cli;

/// <summary>Writes text files so that a full disk leaves the previous content, and never a part of the new one.</summary>
internal static class TextFile
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    public static void Write(string file, string text) => Write(file, text, Utf8);

    /// <summary>Replaces the text of a user's file. Its encoding, line endings and permissions stay, and a link stays a link.</summary>
    public static void Rewrite(string file, string text)
    {
        Encoding encoding;
        using (var reader = new StreamReader(File.Open(file, FileMode.Open, FileAccess.ReadWrite), Utf8))
        {
            if (reader.ReadToEnd().Contains("\r\n")) text = text.Replace("\r\n", "\n").Replace("\n", "\r\n");
            encoding = reader.CurrentEncoding;
        }
        Write(File.ResolveLinkTarget(Path.GetFullPath(file), returnFinalTarget: true)?.FullName ?? file, text, encoding);
    }

    private static void Write(string file, string text, Encoding encoding)
    {
        var partial = $"{file}.partial";
        try
        {
            File.WriteAllText(partial, text, encoding);
            if (!OperatingSystem.IsWindows() && File.Exists(file)) File.SetUnixFileMode(partial, File.GetUnixFileMode(file));
            File.Move(partial, file, overwrite: true);
        }
        finally
        {
            File.Delete(partial);
        }
    }
}
