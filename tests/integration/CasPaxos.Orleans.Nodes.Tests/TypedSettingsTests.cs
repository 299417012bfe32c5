using System.Globalization;
using CasPaxos.Orleans.Testing;
using CasPaxos.Orleans.Validation;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Values and keys as people type them into the settings of an application.</summary>
public sealed class TypedSettingsTests
{
    private const string Storage = "Orleans:GrainStorage:Default";
    private const string Rule = "0:Name=ops;0:Certificate=ops.example;0:Rights=Write";
    private const string Kept = "0:GrainType=note;0:ExpireAfter=never";

    [Theory]
    [InlineData("EraseInterval", "6h", "06:00:00")]
    [InlineData("EraseInterval", "\uFEFF\"1h 30min\"\r\n", "01:30:00")]
    [InlineData("EraseInterval", "2 weeks", "14.00:00:00")]
    [InlineData("EraseInterval", "1.02:00:00", "1.02:00:00")]
    [InlineData("EraseInterval", "00:05:00", "00:05:00")]
    [InlineData("EraseInterval", "0", "00:00:00")]
    [InlineData("Timeout", "500ms", "00:00:00.5000000")]
    [InlineData("ValueBytesMax", "4MiB", "4194304")]
    [InlineData("ValueBytesMax", "0x1000", "4096")]
    [InlineData("ProposerBytesMax", "1,5 GB", "1500000000")]
    [InlineData("ProposerBytesMax", "1.048576e+06", "1048576")]
    [InlineData("VerifyRate", "10,000", "10000")]
    [InlineData("ContinuousBackupDays", "2w", "14")]
    [InlineData("Compress", "yes", "True")]
    [InlineData("Placement", "'strict'", "Strict")]
    [InlineData("Slot", "", "")]
    [InlineData("BackupDirectory", "\"/no such/folder\"\r", "/no such/folder")]
    public void A_clear_value_applies_without_a_warning(string name, string text, string expected)
    {
        using var silo = Silo($"CasPaxos:{name}={text}", "CasPaxos:ContinuousBackup=/unused");

        Assert.Empty(silo.Validate());
        Assert.Equal(expected, $"{typeof(CasPaxosOptions).GetProperty(name)!.GetValue(silo.Get<CasPaxosOptions>())}");
    }

    [Theory]
    [InlineData("60", "60s or 60d")]
    [InlineData("48:00:00", "48h or with 48d")]
    [InlineData("00:30", "00m30s or 00h30m")]
    [InlineData("1M", "minutes or months")]
    public void An_ambiguous_time_is_refused_with_both_meanings(string text, string meanings)
    {
        Assert.Contains(meanings, Refusal($"CasPaxos:EraseInterval={text}"));
        Assert.Contains(meanings, Refusal($"{Storage}:ExpireAfter={text}"));
        Assert.Contains(meanings, Refusal(
            $"{Storage}:ExpiryRules:0:GrainType=note", $"{Storage}:ExpiryRules:0:ExpireAfter={text}"));
    }

    [Theory]
    [InlineData("CasPaxos:TombstoneAge=6M", "is '6M', but must be a time with its unit")]
    [InlineData("CasPaxos:Coordination:SessionDuration=long", "must be a time with its unit")]
    [InlineData("CasPaxos:Timeout=30", "It could mean 30s or 30d.")]
    [InlineData("CasPaxos:ValueBytesMax=4M", "must be a number of bytes")]
    [InlineData("CasPaxos:ValueBytesMax=4GiB", "must be 0 to 2147483647")]
    [InlineData("CasPaxos:VerifyRate=1.000", "must be a whole number")]
    [InlineData("CasPaxos:Cluster:CanBeSpare=maybe", "must be true or false")]
    [InlineData($"{Storage}:MovePhase=Moving", "must be one of None, Prepare")]
    public void An_unclear_value_is_refused_with_its_remedy(string setting, string remedy) =>
        Assert.Contains(remedy, Refusal(setting));

    [Theory]
    [InlineData("CasPaxos:Access", $"{Rule};0:Prefx=shop/", "Did you mean Prefix?")]
    [InlineData("CasPaxos:Access", $"{Rule};0:Prefixes:0=shop/", "Did you mean Prefix?")]
    [InlineData("CasPaxos:Access", $"{Rule};0:KeyPrefix=shop/", "Did you mean Prefix?")]
    [InlineData("CasPaxos:Access", $"{Rule};0:Scope=shop/", "A rule has the keys Name,")]
    [InlineData("CasPaxos:Acess", Rule, "Did you mean Access?")]
    [InlineData("CasPaxos:Callers", Rule, "Did you mean Access?")]
    [InlineData("CasPaxos:Cluster:Access", Rule, "Did you mean CasPaxos:Access?")]
    [InlineData("CasPaxos", "BackupKept=100", "Did you mean BackupsKept?")]
    [InlineData($"{Storage}:ExpireRules", Kept, "Did you mean ExpiryRules?")]
    [InlineData($"{Storage}:Exceptions", Kept, "Did you mean ExpiryRules?")]
    [InlineData($"{Storage}:ExpiryRules", $"{Kept};0:State=cart", "Did you mean StateName?")]
    public void A_misspelt_key_that_deletes_or_allows_more_stops_the_start(string section, string keys, string hint) =>
        Assert.Contains(hint, Refusal([$"{Storage}:ExpireAfter=30d", .. Under(section, keys)]));

    [Theory]
    [InlineData("CasPaxos:Access", $"{Rule};0:Prefix=shop/;0:Department=sales")]
    [InlineData("CasPaxos:_Access", Rule)]
    [InlineData($"{Storage}:ExpireRules", Kept)]
    public void A_key_that_widens_nothing_only_gets_a_warning(string section, string keys)
    {
        using var silo = Silo([.. Under(section, keys)]);

        Assert.Contains("is not a setting, and has no effect.", Assert.Single(silo.Validate()));
    }

    [Fact]
    public void The_readers_take_what_is_written_and_survive_noise()
    {
        string[] pieces = ["9999999999", "1", "0", "000", ".", ",", ":", "59", " ", "e", "w", "ms", "TiB", "'", "_"];
        var random = new Random(1);
        for (var round = 0; round < 20_000; round++)
        {
            var number = random.NextInt64(1L << random.Next(1, 43));
            var time = TimeSpan.FromMilliseconds(number);
            var noise = string.Concat(random.GetItems(pieces, random.Next(7)));

            Assert.Equal(time, DurationText.Read(DurationText.Describe(time)));
            Assert.Equal(time, DurationText.Read($"{time}"));
            Assert.Equal(number, NumberText.Read(number.ToString("N0", CultureInfo.InvariantCulture)));
            Assert.Equal(number << 20, SizeText.Read($"{number}Mi"));
            Assert.False(DurationText.Read(noise) < TimeSpan.Zero || SizeText.Read(noise) < 0, noise);
        }
    }

    private static IEnumerable<string> Under(string section, string keys) =>
        keys.Split(';').Select(key => $"{section}:{key}");

    private static string Refusal(params string[] settings)
    {
        using var silo = Silo(settings);
        return Assert.Throws<OrleansConfigurationException>(silo.Validate).Message;
    }

    private static SettingsHost Silo(params string[] settings) => SettingsHost.Silo(
    [
        "CasPaxos:Cluster:Nodes:0=http://127.0.0.1:7070", $"{Storage}:ProviderType=CasPaxos",
        $"CasPaxos:Cluster:ClusterSecrets:0={TestNodes.ClusterSecret}", .. settings,
    ]);
}
