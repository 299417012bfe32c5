using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Grpc.Certificates;

/// <summary>The bytes of the TLS files at one time. A file that cannot be read fails when it is parsed.</summary>
internal sealed class FileContents
{
    private const string Begin = "-----BEGIN ";

    private readonly Content? _certificate;
    private readonly Content? _key;
    private readonly Content? _authorities;
    private readonly string? _password;

    private FileContents(TlsFileOptions options)
    {
        _certificate = Content.Read(nameof(options.CertificatePath), options.CertificatePath);
        _key = Content.Read(nameof(options.CertificateKeyPath), options.CertificateKeyPath);
        _authorities = Content.Read(nameof(options.AuthorityPath), options.AuthorityPath);
        _password = options.CertificatePassword;
    }

    public static FileContents Read(TlsFileOptions options) => new(options);

    public bool IsSameAs(FileContents other) =>
        Same(_certificate, other._certificate) && Same(_key, other._key) && Same(_authorities, other._authorities);

    /// <summary>Returns the certificate with its key and chain; null if no file is named.</summary>
    /// <exception cref="TlsFileException">A file cannot be used.</exception>
    public SslStreamCertificateContext? ParseCertificate()
    {
        if (_certificate is not { } file)
        {
            return _key is null ? null : throw _key.Refuse("it is a key, but no certificate is named for it.");
        }

        return file.Parse(bytes =>
        {
            var text = ToText(bytes);
            var isPem = text.Contains(Begin, StringComparison.Ordinal);
            var all = isPem ? ParsePem(text) : ParsePkcs12(bytes);
            var own = isPem
                ? (_key ?? file).Parse(key => AddKey(all, ToText(key)))
                : all.FirstOrDefault(certificate => certificate.HasPrivateKey)
                    ?? throw new CryptographicException("it contains no private key.");
            return SslStreamCertificateContext.Create(own, all, offline: true);
        });
    }

    /// <summary>Returns the trusted authorities; null if no file is named.</summary>
    /// <exception cref="TlsFileException">The file cannot be used.</exception>
    public X509Certificate2Collection? ParseAuthorities() => _authorities?.Parse(bytes => ParsePem(ToText(bytes)));

    /// <summary>
    /// Decodes a file as editors save it. Files that were joined may have byte order marks in the middle, or lack the
    /// line break between two blocks.
    /// </summary>
    private static string ToText(byte[] bytes)
    {
        using var reader = new StreamReader(new MemoryStream(bytes), Encoding.UTF8);
        return reader.ReadToEnd().Replace('\uFEFF', '\n').Replace(Begin, $"\n{Begin}", StringComparison.Ordinal);
    }

    private static X509Certificate2Collection ParsePem(string text)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(text);

        // The import skips broken blocks, so half of a file would pass for a shorter chain or bundle.
        return certificates.Count < text.AsSpan().Count($"{Begin}CERTIFICATE-")
            || text.AsSpan().Count(Begin) != text.AsSpan().Count("-----END ")
                ? throw new CryptographicException("a PEM block in it is incomplete or damaged.")
                : certificates.Count > 0 ? certificates
                : throw new CryptographicException("it contains no PEM certificate.");
    }

    private X509Certificate2Collection ParsePkcs12(byte[] bytes)
    {
        try
        {
            return WithPassword(password => X509CertificateLoader.LoadPkcs12Collection(bytes, password));
        }
        catch (CryptographicException failure)
        {
            throw new CryptographicException(
                $"it is not PEM, and cannot be opened as PKCS#12 {(_password is null ? "without a" : "with this")} " +
                $"password. {failure.Message}",
                failure);
        }
    }

    /// <summary>Returns the certificate to which the key belongs. It is usually the first one.</summary>
    private X509Certificate2 AddKey(X509Certificate2Collection certificates, string key)
    {
        var isEncrypted = key.Contains($"{Begin}ENCRYPTED PRIVATE KEY-", StringComparison.Ordinal);
        var problem = !key.Contains("PRIVATE KEY-----", StringComparison.Ordinal)
            ? "it contains no PEM private key. If the key has a file of its own, name that file too."
            : key.Contains("Proc-Type: 4,ENCRYPTED", StringComparison.Ordinal)
                ? "its key is encrypted in the old format of OpenSSL. Convert it with 'openssl pkcs8 -topk8'."
            : isEncrypted && string.IsNullOrEmpty(_password) ? "its key is encrypted, but there is no password."
            : null;
        foreach (var pem in certificates.Where(_ => problem is null).Select(each => each.ExportCertificatePem()))
        {
            try
            {
                var own = isEncrypted
                    ? WithPassword(password => X509Certificate2.CreateFromEncryptedPem(pem, key, password))
                    : X509Certificate2.CreateFromPem(pem, key);

                // TLS on Windows cannot use a key that exists only in memory.
                return OperatingSystem.IsWindows()
                    ? X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), password: null)
                    : own;
            }
            catch (Exception other) when (other is CryptographicException or ArgumentException)
            {
                // Try the next certificate.
            }
        }

        throw new CryptographicException(problem
            ?? $"{(isEncrypted ? "the password is wrong, or " : "")}its key is damaged or does not belong to the " +
                $"certificate {Chains.Name(certificates[0])}.");
    }

    /// <summary>A password from a file often ends in a line break that is no part of it.</summary>
    private T WithPassword<T>(Func<string?, T> open)
    {
        try
        {
            return open(_password);
        }
        catch (CryptographicException) when (_password is [.., '\n' or '\r'])
        {
            return open(_password.TrimEnd('\r', '\n'));
        }
    }

    private static bool Same(Content? one, Content? other) =>
        one?.Failure is null && other?.Failure is null && one?.Bytes.AsSpan().SequenceEqual(other?.Bytes) != false;

    private sealed record Content(string Setting, string Path, byte[] Bytes, Exception? Failure)
    {
        public static Content? Read(string setting, string? path)
        {
            try
            {
                path = PathText.Read(path);
                return string.IsNullOrWhiteSpace(path) ? null
                    : new(setting, path, SmallFile.ReadBytes(path, SmallFile.DocumentBytesMax), null);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
            {
                return new(setting, path!, [], failure);
            }
        }

        public T Parse<T>(Func<byte[], T> parse)
        {
            try
            {
                return Failure is not null ? throw Refuse(Failure.Message, Failure)
                    : Bytes.Length == 0 ? throw Refuse("it is empty.")
                    : parse(Bytes);
            }
            catch (Exception wrong) when (wrong is CryptographicException or ArgumentException or NotSupportedException)
            {
                throw Refuse(wrong.Message, wrong);
            }
        }

        public TlsFileException Refuse(string problem, Exception? cause = null) => new(Setting, Path, problem, cause);
    }
}
