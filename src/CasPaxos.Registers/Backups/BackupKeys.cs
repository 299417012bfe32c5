using System.Security.Cryptography;
using System.Text;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Backups;

/// <summary>
/// The keys of a key file, one on each line. The first one encrypts, but a title above it does not. Each line decrypts,
/// also as a whole, because release 0.4 encrypted with the first line whatever it was.
/// </summary>
internal sealed class BackupKeys
{
    public const int IdBytes = 8;

    private const int KeyCharsMin = 32;
    private const string Advice = "Make a key with: openssl rand -hex 32";

    private readonly List<(string Id, byte[] Key)> _keys;

    private BackupKeys(string path, List<KeyLine> lines)
    {
        var current = lines.MaxBy(static line => line.Likeness)!;
        Path = path;
        _keys = [.. lines.Prepend(current).SelectMany(static line => new[] { line.Key, line.Text }).Select(Derive)];
        if (current.Likeness != KeyLikeness.Generated)
        {
            Warning = $"New files are encrypted with {current} of '{path}', which looks like a title or other text " +
                $"that can be guessed. Put a random key on the first line. {Advice}";
        }
        else if (current != lines[0])
        {
            Warning = $"New files are encrypted with {current} of '{path}', because {lines[0]} looks like a title. " +
                "Put a # before the title, unless files of release 0.4 still need it as their key. If it is a " +
                $"passphrase, keep {current} too, because only that can open the new files.";
        }
    }

    /// <summary>Says which line encrypts, if that may not be the intended one; otherwise null.</summary>
    public string? Warning { get; }

    public string Path { get; }

    /// <summary>The key for new files. Its id is no secret.</summary>
    public (string Id, byte[] Key) Current => _keys[0];

    /// <exception cref="FormatException">The file cannot be read, or has no valid keys.</exception>
    public static BackupKeys Read(string path)
    {
        var keys = new List<KeyLine>();
        foreach (var (index, line)
            in ReadText(path).Split(["\r\n", "\r", "\n"], StringSplitOptions.TrimEntries).Index())
        {
            if (line is "" or ['#', ..])
            {
                continue;
            }

            if (line.Length < KeyCharsMin || !line.All(static one => one is >= ' ' and <= '~'))
            {
                throw new FormatException(
                    $"Line {index + 1} of the key file '{path}' is not a key. A key is text of at least " +
                    $"{KeyCharsMin} ASCII characters, and this line has {line.Length} characters. Put a # before a " +
                    $"title or a comment. {Advice}");
            }

            keys.Add(new KeyLine(index + 1, line));
        }

        return keys.Count > 0
            ? new(path, keys)
            : throw new FormatException($"The key file '{path}' is empty. {Advice}");
    }

    /// <summary>Returns the key with an id; null if the file lacks it.</summary>
    public byte[]? Find(string id) => _keys.Find(key => key.Id == id).Key;

    private static (string Id, byte[] Key) Derive(string text)
    {
        var key = Encoding.ASCII.GetBytes(text);
        var id = HKDF.DeriveKey(HashAlgorithmName.SHA256, key, IdBytes, salt: null, [.. "caspaxos key id"u8]);
        return (Convert.ToHexStringLower(id), key);
    }

    /// <summary>The file may be a pipe, and an editor may have saved it as UTF-16.</summary>
    private static string ReadText(string path)
    {
        try
        {
            return SmallFile.ReadText(path, SmallFile.SecretBytesMax);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new FormatException($"The key file '{path}' cannot be read: {failure.Message}", failure);
        }
    }
}
