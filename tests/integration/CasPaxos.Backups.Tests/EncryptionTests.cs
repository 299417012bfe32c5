using System.Security.Cryptography;
using System.Text;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Validation;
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

    [Theory]
    [InlineData("Backup key of the shop (production)\n{0}")]
    [InlineData("shop-production-backup-key-2026-12\r\n==================================\r\n{0}")]
    [InlineData("this file belongs to the operations team\n{0}")]
    [InlineData("acme-webshop-europe-nightly-dumps\n{0}")]
    [InlineData("[CasPaxos.ContinuousBackupKeyFile]\n{0}")]
    [InlineData("-----BEGIN CASPAXOS BACKUP KEY-----\n{0}\n-----END CASPAXOS BACKUP KEY-----")]
    [InlineData("Cluster: a423b273a423b273a423b273a423b273\nKey: {0}")]
    [InlineData("export BACKUP_KEY='{0}'")]
    [InlineData("\"{0}\"")]
    [InlineData("{0} # since March")]
    public void The_key_encrypts_and_not_the_text_around_it_but_the_whole_first_line_still_decrypts(string form)
    {
        const string Key = "9f2c41d07be35a6688c1f0e4d2b7a953";
        var text = form.Replace("{0}", Key, StringComparison.Ordinal);
        var former = Encoding.ASCII.GetBytes(text.Split('\n')[0].Trim());
        var formerId = HKDF.DeriveKey(HashAlgorithmName.SHA256, former, 8, salt: null, [.. "caspaxos key id"u8]);

        var keys = Keys(text);

        Assert.Equal(Key, Encoding.ASCII.GetString(keys.Current.Key));
        Assert.Equal(former, keys.Find(Convert.ToHexStringLower(formerId)));
        Assert.Equal(text.Contains('\n'), keys.Warning is not null);
        Assert.DoesNotContain(Key, $"{keys.Warning}");
    }

    [Fact]
    public void A_passphrase_still_encrypts_with_a_warning()
    {
        var keys = Keys("a long sentence that only we know of\nthe sentence that we have used before");

        Assert.StartsWith("a long", Encoding.ASCII.GetString(keys.Current.Key));
        Assert.Contains("line 1", keys.Warning);
    }

    [Fact]
    public void No_generated_key_is_changed_or_taken_for_a_title()
    {
        var random = new Random(1);
        var bytes = new byte[32];
        for (var round = 0; round < 2_000; round++)
        {
            random.NextBytes(bytes);
            string[] keys =
            [
                Convert.ToHexStringLower(bytes), Convert.ToBase64String(bytes), $"{new Guid(bytes[..16])}",
                string.Concat(bytes.Select(one => (char)('!' + (one % 94)))),
            ];
            Assert.All(
                keys.Select(key => new KeyLine(1, key)),
                line => Assert.Equal((line.Text, KeyLikeness.Generated), (line.Key, line.Likeness)));
        }
    }

    [Theory]
    [InlineData(First + "\r\n", 0)]
    [InlineData("# The cluster secret\n" + First, 1)]
    public void A_cluster_secret_with_a_title_gets_a_warning(string secret, int warnings)
    {
        var options = new CasPaxosOptions { ClusterSecrets = { secret } };

        SettingsWarnings.AddForSecrets(options);

        Assert.Equal(warnings, SettingsWarnings.Of(options).Count(text => text.Contains("ClusterSecrets has several")));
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
