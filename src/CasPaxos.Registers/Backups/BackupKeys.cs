using System.Security.Cryptography;
using System.Text;

namespace CasPaxos.Registers.Backups;

/// <summary>The keys of a key file, one on each line. The first one encrypts, and each one decrypts.</summary>
internal sealed class BackupKeys
{
    public const int IdBytes = 8;

    private const int KeyCharsMin = 32;
    private const int FileBytesMax = 64 * 1024;
    private const string Advice = "Make a key with: openssl rand -hex 32";

    private readonly List<(string Id, byte[] Key)> _keys;

    private BackupKeys(string path, List<(string Id, byte[] Key)> keys) => (Path, _keys) = (path, keys);

    public string Path { get; }

    /// <summary>The key for new files. Its id is no secret.</summary>
    public (string Id, byte[] Key) Current => _keys[0];

    /// <exception cref="FormatException">The file cannot be read, or has no valid keys.</exception>
    public static BackupKeys Read(string path)
    {
        var keys = new List<(string, byte[])>();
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
                    $"Line {index + 1} of the key file '{path}' is no key. A key is text of at least {KeyCharsMin} " +
                    $"ASCII characters, and this line has {line.Length} characters. {Advice}");
            }

            var key = Encoding.ASCII.GetBytes(line);
            var id = HKDF.DeriveKey(HashAlgorithmName.SHA256, key, IdBytes, salt: null, [.. "caspaxos key id"u8]);
            keys.Add((Convert.ToHexStringLower(id), key));
        }

        return keys.Count > 0
            ? new(path, keys)
            : throw new FormatException($"The key file '{path}' is empty. {Advice}");
    }

    /// <summary>Returns the key with an id; null if the file lacks it.</summary>
    public byte[]? Find(string id) => _keys.Find(key => key.Id == id).Key;

    /// <summary>The file may be a pipe, and an editor may have saved it as UTF-16.</summary>
    private static string ReadText(string path)
    {
        try
        {
            using var reader = new StreamReader(path);
            var text = new char[FileBytesMax];
            return reader.ReadBlock(text) is < FileBytesMax and var length
                ? new string(text, 0, length)
                : throw new FormatException($"The key file '{path}' has over {FileBytesMax} characters. {Advice}");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new FormatException($"The key file '{path}' cannot be read: {failure.Message}", failure);
        }
    }
}
