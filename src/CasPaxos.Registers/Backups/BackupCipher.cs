using System.Buffers.Binary;
using System.Security.Cryptography;

namespace CasPaxos.Registers.Backups;

/// <summary>Encrypts a file with AES-256-GCM, in chunks, so that its size does not matter.</summary>
/// <remarks>
/// Format: "CPcrypt", the format, the id of the key, and a random salt of 32 bytes. HKDF-SHA256 makes the file's own
/// key from this header. Each chunk has 64 KiB and its tag; only the last one is shorter. The nonce is the number of
/// the chunk, and a byte that marks the last one. So chunks cannot be moved, and a file cannot be cut off unnoticed.
/// </remarks>
internal static class BackupCipher
{
    public const int HeaderBytes = SaltAt + 32;
    public const int ChunkBytes = 64 * 1024;
    public const int TagBytes = 16;

    private const byte Format = 1;
    private const int IdAt = 8;
    private const int SaltAt = IdAt + BackupKeys.IdBytes;

    private static ReadOnlySpan<byte> Magic => "CPcrypt"u8;

    /// <summary>True if a stream that can seek has an encrypted file. Leaves it at its beginning.</summary>
    public static bool IsEncrypted(Stream file)
    {
        Span<byte> start = stackalloc byte[Magic.Length];
        file.Position = 0;
        file.ReadAtLeast(start, start.Length, throwOnEndOfStream: false);
        file.Position = 0;
        return start.SequenceEqual(Magic);
    }

    /// <summary>Lets a function write to a stream, and encrypts that unless there are no keys.</summary>
    public static async Task WriteAsync(
        Stream target, BackupKeys? keys, Func<Stream, Task> write, CancellationToken stop)
    {
        await using var encrypting = keys is null ? null : new EncryptingStream(target, keys);
        await write(encrypting ?? target);
        await (encrypting?.CompleteAsync(stop) ?? ValueTask.CompletedTask);
    }

    public static Task EncryptAsync(Stream plain, Stream target, BackupKeys keys, CancellationToken stop) =>
        WriteAsync(target, keys, encrypting => plain.CopyToAsync(encrypting, stop), stop);

    /// <exception cref="InvalidDataException">The key is missing, or the file is not as it was written.</exception>
    public static async Task DecryptAsync(Stream file, Stream target, BackupKeys? keys, CancellationToken stop)
    {
        await using var plain = new DecryptingStream(file, keys);
        await plain.CopyToAsync(target, ChunkBytes, stop);
    }

    /// <summary>Returns the content of an encrypted file; null for a plain one.</summary>
    /// <exception cref="InvalidDataException">The key is missing.</exception>
    public static Stream? OpenIfEncrypted(Stream file, BackupKeys? keys) =>
        IsEncrypted(file) ? new DecryptingStream(file, keys) : null;

    /// <summary>Fills the header of a new file, and returns the file's cipher.</summary>
    public static AesGcm Begin(Span<byte> header, BackupKeys keys)
    {
        byte[] bytes =
        [
            .. Magic, Format, .. Convert.FromHexString(keys.Current.Id),
            .. RandomNumberGenerator.GetBytes(HeaderBytes - SaltAt),
        ];
        bytes.CopyTo(header);
        return CipherOf(keys.Current.Key, bytes);
    }

    /// <summary>Returns the cipher of a file.</summary>
    /// <exception cref="InvalidDataException">The key is missing, or the header is damaged.</exception>
    public static AesGcm ReadHeader(Stream file, BackupKeys? keys)
    {
        var header = new byte[HeaderBytes];
        file.Position = 0;
        var isWhole = file.ReadAtLeast(header, HeaderBytes, throwOnEndOfStream: false) == HeaderBytes;
        return CipherOf(isWhole ? FindKey(header, keys) : throw Changed(), header);
    }

    public static byte[] NonceOf(long number, int length)
    {
        var nonce = new byte[12];
        BinaryPrimitives.WriteInt64BigEndian(nonce, number);
        nonce[^1] = (byte)(length < ChunkBytes ? 1 : 0);
        return nonce;
    }

    public static InvalidDataException Changed() =>
        new("It fails the check of its encryption. Some of its bytes were changed, or it is cut off.");

    /// <summary>True if another key or version may read the file, so that the failure proves no damage.</summary>
    public static bool LacksKey(InvalidDataException failure) => failure.GetBaseException() is CryptographicException;

    private static InvalidDataException CannotOpen(string why) => new(why, new CryptographicException(why));

    private static byte[] FindKey(byte[] header, BackupKeys? keys)
    {
        var id = Convert.ToHexStringLower(header.AsSpan(IdAt..SaltAt));
        return !header.AsSpan().StartsWith(Magic) ? throw Changed()
            : header[IdAt - 1] != Format ? throw CannotOpen(
                $"It is encrypted in format {header[IdAt - 1]}, but this version reads only format {Format}.")
            : keys is null ? throw CannotOpen(
                "It is encrypted. Name its key file, with --backup-key-file or CasPaxos:ContinuousBackupKeyFile.")
            : keys.Find(id) ?? throw CannotOpen(
                $"It is encrypted with another key than those in '{keys.Path}'. Add the key that the silos " +
                $"used at the time of this file. All its files have the key id {id}. If their key file began " +
                "with a title, add that line too, without a #.");
    }

    private static AesGcm CipherOf(byte[] key, byte[] header) =>
        new(HKDF.DeriveKey(HashAlgorithmName.SHA256, key, outputLength: 32, header[SaltAt..], header), TagBytes);
}
