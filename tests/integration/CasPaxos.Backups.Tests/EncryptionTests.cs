using System.Text;
using CasPaxos.Registers.Backups;
using CasPaxos.Testing;

namespace CasPaxos.Backups.Tests;

public sealed class EncryptionTests : IDisposable
{
    private const string First = "0123456789abcdef0123456789abcdef-first";
    private const string Second = "0123456789abcdef0123456789abcdef-second";
    private const int Chunk = 64 * 1024;

    private readonly TemporaryFolder _folder = new("caspaxos-keys-");

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(Chunk)]
    [InlineData((2 * Chunk) + 1)]
    public async Task A_file_is_read_with_an_earlier_key_and_no_changed_or_missing_byte_passes(int length)
    {
        var (random, plain, rotated) = (new Random(length), new byte[length], Keys($"{Second}\n{First}"));
        random.NextBytes(plain);
        var file = new MemoryStream();
        await BackupCipher.EncryptAsync(new MemoryStream(plain), file, Keys(First), default);
        var stored = file.ToArray();

        Assert.Equal(plain, await DecryptAsync(stored, rotated));
        foreach (var at in Enumerable.Range(0, 64)
            .Concat(Enumerable.Range(0, 50).Select(_ => random.Next(stored.Length)))
            .Append(Math.Min(stored.Length - 1, 48 + Chunk + 16)))
        {
            byte[] changed = [.. stored];
            changed[at] ^= (byte)(1 << random.Next(8));
            await Assert.ThrowsAsync<InvalidDataException>(() => DecryptAsync(changed, rotated));
            await Assert.ThrowsAsync<InvalidDataException>(() => DecryptAsync(stored[..at], rotated));
        }

        await Assert.ThrowsAsync<InvalidDataException>(() => DecryptAsync([.. stored, 0], rotated));
        var wrong = await Assert.ThrowsAsync<InvalidDataException>(() => DecryptAsync(stored, Keys(Second)));
        Assert.Contains($"the key id {Keys(First).Current.Id}", wrong.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_key_file_means_the_same_as_any_editor_saves_it()
    {
        var expected = Keys(First).Current.Id;

        foreach (var encoding in new[] { new UTF8Encoding(true), Encoding.Unicode, Encoding.BigEndianUnicode })
        {
            Assert.Equal(expected, Keys($"# Since March\r\n\r\n  {First} \t\r\n{Second}", encoding).Current.Id);
            Assert.Equal(expected, Keys($"{First}\r{Second}\r", encoding).Current.Id);
        }
    }

    [Theory]
    [InlineData("", "is empty")]
    [InlineData(First + "\nsecret", "Line 2 of the key file")]
    [InlineData("\u0001" + First, "Line 1 of the key file")]
    public void A_file_without_valid_keys_is_refused_and_not_quoted(string text, string message)
    {
        var refusal = Assert.Throws<FormatException>(() => Keys(text)).Message;

        Assert.Contains(message, refusal, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refusal, StringComparison.Ordinal);
    }

    public void Dispose() => _folder.Dispose();

    private static async Task<byte[]> DecryptAsync(byte[] stored, BackupKeys keys)
    {
        var plain = new MemoryStream();
        await BackupCipher.DecryptAsync(new MemoryStream(stored), plain, keys, default);
        return plain.ToArray();
    }

    private BackupKeys Keys(string text, Encoding? encoding = null)
    {
        File.WriteAllText(_folder.PathOf("keys"), text, encoding ?? new UTF8Encoding(false));
        return BackupKeys.Read(_folder.PathOf("keys"));
    }
}
