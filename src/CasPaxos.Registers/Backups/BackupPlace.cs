using System.Reflection;

namespace CasPaxos.Registers.Backups;

/// <summary>Where continuous backups are: a folder, an S3 bucket or an Azure container.</summary>
internal sealed class BackupPlace
{
    /// <summary>
    /// Ends an address whose backup is to have no key. It is a fragment and no setting, so that release 0.8, which
    /// refuses unknown settings, still starts with it.
    /// </summary>
    public const string Unencrypted = "#unencrypted";

    private const string Forms =
        "Name a folder, s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX or " +
        "https://ACCOUNT.blob.core.windows.net/CONTAINER/PREFIX.";

    private readonly string _text;

    /// <exception cref="FormatException">The text is no place, or the package for it is missing.</exception>
    public BackupPlace(string text)
    {
        _text = text.Trim().Trim('"', '\'');
        var isMeantPlain = IsAddress(_text) && _text.EndsWith(Unencrypted, StringComparison.OrdinalIgnoreCase);
        _text = isMeantPlain ? _text[..^Unencrypted.Length] : _text;
        using var storage = Open();
        NeedsKey = !isMeantPlain && storage is not FolderStorage;
    }

    /// <summary>True for S3 and Azure, unless the address ends with <see cref="Unencrypted"/>.</summary>
    public bool NeedsKey { get; }

    /// <summary>True unless the text is a path.</summary>
    public static bool IsAddress(string text) => text.Contains("://", StringComparison.Ordinal);

    /// <summary>Connects at the first use. A new storage looks for its credentials again.</summary>
    public IBackupStorage Open()
    {
        if (!IsAddress(_text))
        {
            // Otherwise a typing error would put all backups on the node's own disk.
            return _text is "" || _text.Split(':')[0].ToUpperInvariant() is "S3" or "AZURE" or "HTTP" or "HTTPS"
                && _text.Contains(':', StringComparison.Ordinal)
                    ? throw Wrong($"is no place. {Forms}")
                    : new FolderStorage(Path.GetFullPath(_text));
        }

        var address = Uri.TryCreate(_text, UriKind.Absolute, out var parsed) && parsed.UserInfo is ""
            ? parsed
            : throw Wrong($"is not a valid address, or contains a login. {Forms}");
        return address.Scheme switch
        {
            "file" => new FolderStorage(address.LocalPath),
            "s3" => Load("S3", address),
            "http" or "https" when address.Host.EndsWith(".amazonaws.com", StringComparison.Ordinal) =>
                throw Wrong("is an address of S3. Write it as s3://BUCKET/PREFIX."),
            "azure" or "http" or "https" => Load("Azure", address),
            _ => throw Wrong($"has the unknown scheme '{address.Scheme}'. {Forms}"),
        };
    }

    /// <summary>Leaves out a login and a query, which may contain secrets.</summary>
    public override string ToString() => _text.Split("://", 2) is [var scheme, var rest]
        ? $"{scheme}://{rest.Split('?')[0].Split('@')[^1]}"
        : _text;

    /// <summary>Finds a storage by the name of its package, so that the setting alone turns it on.</summary>
    private IBackupStorage Load(string kind, Uri address)
    {
        var package = $"CasPaxos.Backups.{kind}";
        var type = Type.GetType($"{package}.{kind}Storage, {package}")
            ?? throw Wrong($"needs the package {package}. Add it to the application.");
        try
        {
            return (IBackupStorage)Activator.CreateInstance(type, address)!;
        }
        catch (TargetInvocationException failure) when (failure.InnerException is FormatException wrong)
        {
            throw Wrong(wrong.Message);
        }
    }

    private FormatException Wrong(string why) => new($"'{this}' {why}");
}
