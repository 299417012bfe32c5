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
    private const byte Format = 1;
    private const int IdAt = 8;
    private const int SaltAt = IdAt + BackupKeys.IdBytes;
    private const int HeaderBytes = SaltAt + 32;
    private const int ChunkBytes = 64 * 1024;
    private const int TagBytes = 16;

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

    public static async Task EncryptAsync(Stream plain, Stream target, BackupKeys keys, CancellationToken stop)
    {
        var (id, key) = keys.Current;
        byte[] header =
            [.. Magic, Format, .. Convert.FromHexString(id), .. RandomNumberGenerator.GetBytes(HeaderBytes - SaltAt)];
        await target.WriteAsync(header, stop);
        using var cipher = CipherOf(key, header);
        var chunk = new byte[ChunkBytes + TagBytes];
        for (var (number, length) = (0L, ChunkBytes); length == ChunkBytes; number++)
        {
            length = await plain.ReadAtLeastAsync(chunk.AsMemory(0, ChunkBytes), ChunkBytes, false, stop);
            var text = chunk.AsSpan(0, length);
            cipher.Encrypt(NonceOf(number, length), text, text, chunk.AsSpan(length, TagBytes));
            await target.WriteAsync(chunk.AsMemory(0, length + TagBytes), stop);
        }
    }

    /// <exception cref="InvalidDataException">The key is missing, or the file is not as it was written.</exception>
    public static async Task DecryptAsync(Stream file, Stream target, BackupKeys? keys, CancellationToken stop)
    {
        var (header, chunk) = (new byte[HeaderBytes], new byte[ChunkBytes + TagBytes]);
        var isWhole = await file.ReadAtLeastAsync(header, HeaderBytes, false, stop) == HeaderBytes;
        using var cipher = CipherOf(isWhole ? FindKey(header, keys) : throw Changed(), header);
        for (var (number, length) = (0L, ChunkBytes); length == ChunkBytes; number++)
        {
            length = await file.ReadAtLeastAsync(chunk, chunk.Length, false, stop) - TagBytes;
            try
            {
                var text = length < 0 ? throw Changed() : chunk.AsSpan(0, length);
                cipher.Decrypt(NonceOf(number, length), text, chunk.AsSpan(length, TagBytes), text);
            }
            catch (AuthenticationTagMismatchException)
            {
                throw Changed();
            }

            await target.WriteAsync(chunk.AsMemory(0, length), stop);
        }
    }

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

    private static byte[] NonceOf(long number, int length)
    {
        var nonce = new byte[12];
        BinaryPrimitives.WriteInt64BigEndian(nonce, number);
        nonce[^1] = (byte)(length < ChunkBytes ? 1 : 0);
        return nonce;
    }

    private static InvalidDataException Changed() =>
        new("It fails the check of its encryption. Some of its bytes were changed, or it is cut off.");
}
