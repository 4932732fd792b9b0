using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Event;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Tls;

/// <summary>
/// The certificate files that a section of the settings names: <c>certificate</c>, <c>key</c> and <c>authority</c>. Certificates are
/// renewed while a node runs, so the files are read again when they have changed.
/// </summary>
internal sealed class CertificateFiles
{
    private static readonly TimeSpan LookAgain = TimeSpan.FromSeconds(1);

    private readonly record struct Texts(string Certificate, string Key, string? Authority);

    private readonly Section _section;
    private readonly Func<Certificates, string?> _problem;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, DateTime> _warnedAt = []; // by the warning's text
    private volatile Certificates _current;
    private Texts _used;
    private Texts _seen; // at the last look
    private string? _logged; // the problem with the files as they are

    private CertificateFiles(Section section, Func<Certificates, string?> problem)
    {
        (_section, _problem) = (section, problem);
        _seen = _used = ReadTexts();
        _current = Parse(_used);
    }

    /// <summary>Reads the files.</summary>
    /// <param name="section">The section that names the files.</param>
    /// <param name="problem">Says what is wrong with certificates that can be read; null: nothing.</param>
    /// <returns>The files; null where the section names none, so that there is no TLS.</returns>
    /// <exception cref="SettingException">A file cannot be used; one line that names it, its key, and what to do.</exception>
    public static CertificateFiles? Read(Section section, Func<Certificates, string?> problem)
    {
        if (section.Text("certificate").Length > 0) return new(section, problem);
        // Whoever set one of the other keys believes that connections are secure, and they would not be.
        foreach (var other in (string[])["key", "authority"])
            if (section.Text(other).Length > 0) throw section.Wrong("certificate", $"a certificate file, because {other} is set");
        return null;
    }

    /// <summary>The certificates in use: those of the last time when the files made sense.</summary>
    public Certificates Current => _current;

    /// <summary>One line about the certificates in use that have expired or soon will; null if there are none.</summary>
    public string? ExpiryWarning(DateTime now) =>
        string.Join("; ", Due(now).Select(due => due.Text)) is { Length: > 0 } warning ? warning : null;

    private IEnumerable<(string Text, DateTime NotAfter)> Due(DateTime now) =>
        from expiry in _current.Expiries
        where expiry.IsDue(now)
        let key = expiry.Kind == CertificateKind.Authority ? "authority" : "certificate"
        select ($"{Setting(key)}: {expiry.Describe(now)}", expiry.NotAfter);

    /// <summary>Calls <see cref="Poll"/> every second, until the result is disposed of.</summary>
    public IDisposable Watch(Func<ILoggingAdapter> log) => new Timer(_ => Poll(log, DateTime.UtcNow), null, LookAgain, LookAgain);

    /// <summary>Reloads the files if they have changed, and logs the outcome and any certificates that are about to expire.</summary>
    public void Poll(Func<ILoggingAdapter> log, DateTime now)
    {
        lock (_gate)
        {
            Reload(log);
            LogExpiry(log, now);
        }
    }

    private void Reload(Func<ILoggingAdapter> log)
    {
        try
        {
            var texts = ReadTexts();
            // A file may be half written, or the key not yet renewed, so texts count only once they are the same at two looks.
            var isSettled = texts == _seen;
            _seen = texts;
            if (!isSettled) return;
            if (texts != _used)
            {
                _current = Parse(texts);
                _used = texts;
                log().Info("{0}: the new certificate is in use: {1}", _section.KeyOf("certificate"), _current);
            }
            _logged = null;
        }
        catch (SettingException e)
        {
            if (e.Message == _logged) return;
            _logged = e.Message;
            log().Warning("the previous certificate remains in use: {0}", e.Message);
        }
    }

    // Each warning is repeated daily, and hourly from the certificate's last day on.
    private void LogExpiry(Func<ILoggingAdapter> log, DateTime now)
    {
        var due = Due(now).ToList();
        foreach (var resolved in _warnedAt.Keys.Except(due.Select(d => d.Text)).ToList()) _warnedAt.Remove(resolved);
        foreach (var (text, notAfter) in due)
        {
            var interval = notAfter - now > TimeSpan.FromDays(1) ? TimeSpan.FromDays(1) : TimeSpan.FromHours(1);
            if (_warnedAt.TryGetValue(text, out var last) && now - last < interval) continue;
            _warnedAt[text] = now;
            log().Log(now > notAfter ? LogLevel.ErrorLevel : LogLevel.WarningLevel, null, "{0}", text);
        }
    }

    private Texts ReadTexts()
    {
        var certificate = ReadText("certificate");
        return new(certificate, _section.Text("key").Length > 0
            ? ReadText("key") : certificate, _section.Text("authority").Length > 0 ? ReadText("authority") : null);
    }

    private string ReadText(string key)
    {
        var file = _section.Text(key);
        try
        {
            return File.ReadAllText(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            var why = e is FileNotFoundException or DirectoryNotFoundException
                ? "there is no such file" : $"it cannot be read: {e.Message}";
            throw Wrong(key, $"{why}; scripts/certificates generates test certificates");
        }
    }

    private Certificates Parse(Texts texts)
    {
        // An authority file without a certificate is an error: taken as "no authority", it would turn off client authentication.
        var authorities = texts.Authority is null ? Authorities.None : new Authorities(CertificatesIn("authority", texts.Authority));
        var leaf = CertificatesIn("certificate", texts.Certificate)[0];
        Certificates read;
        try
        {
            read = Certificates.Parse(texts.Certificate, texts.Key, authorities);
        }
        catch (NotSupportedException e)
        {
            throw Wrong("certificate", e.Message);
        }
        catch (CryptographicException e)
        {
            throw Wrong("certificate",
                $"it cannot be used with the key in {(_section.Text("key") is { Length: > 0 } key ? key : "the same file")}, which must "
                    + $"match it and have no password: {e.Message}");
        }
        if (Certificates.OutOfTime(leaf, DateTime.UtcNow) is { } late) throw Wrong("certificate", $"{late}: renew it");
        return _problem(read) is { } problem ? throw Wrong("certificate", problem) : read;
    }

    private X509Certificate2[] CertificatesIn(string key, string pem)
    {
        try
        {
            return Certificates.All(pem);
        }
        catch (CryptographicException e)
        {
            throw Wrong(key, e.Message);
        }
    }

    private string Setting(string key) => $"{_section.KeyOf(key)} = \"{_section.Text(key)}\"";

    private SettingException Wrong(string key, string why) => new(_section.KeyOf(key), $"{Setting(key)}: {why}");
}
