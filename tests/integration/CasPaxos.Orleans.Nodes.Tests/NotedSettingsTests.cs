using CasPaxos.Orleans.Testing;
using CasPaxos.Orleans.Validation;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>An unknown key stops the start only if it may be meant to delete or allow less.</summary>
public sealed class NotedSettingsTests
{
    private const string Access = "CasPaxos:Access:0";
    private const string Expiry = "Orleans:GrainStorage:Default:ExpiryRules:0";

    [Theory]
    [InlineData($"{Access}:Owner=platform team")]
    [InlineData($"{Access}:Owner:Mail=ops@example.org")]
    [InlineData($"{Access}:DisplayName=Operations")]
    [InlineData($"{Access}:TokenOwner=ada")]
    [InlineData($"{Access}:TicketKey=OPS-12")]
    [InlineData($"{Access}:Wiki=https://wiki.example/ops/")]
    [InlineData($"{Access}:Enabled=true")]
    [InlineData($"{Access}:PrefixComment=none")]
    [InlineData($"{Access}:Ref=OPS-12")]
    [InlineData($"{Access}:AllowedBy=ada")]
    [InlineData($"{Access}:ReviewState=approved")]
    [InlineData($"{Expiry}:Owner=legal")]
    [InlineData($"{Expiry}:Reason=Notes are kept for good")]
    [InlineData("CasPaxos:BackupKept=7")]
    [InlineData("CasPaxos:RetentionNote=ask the legal team")]
    public void A_note_or_a_misspelt_default_only_gets_a_warning(string setting)
    {
        using var silo = Silo(setting);

        Assert.Contains("is not a setting, and has no effect.", Assert.Single(silo.Validate()));
    }

    [Theory]
    [InlineData($"{Access}:Keys:0=orders")]
    [InlineData($"{Access}:Area=shop/")]
    [InlineData($"{Access}:Enabled=false")]
    [InlineData($"{Access}:ReadOnly=true")]
    [InlineData($"{Access}:Rigths=Read")]
    [InlineData($"{Access}:Prefix=shop/", $"{Access}:ExcludedPrefix=shop/cards/")]
    [InlineData($"{Access}:KeyPrefixes=shop/, cart/")]
    [InlineData($"{Access}:KeyPrefix=my shop")]
    [InlineData($"{Access}:Scope=shop, cart")]
    [InlineData($"{Access}:KeyStartsWith=shop")]
    [InlineData($"{Access}:AppliesTo=shop-")]
    [InlineData($"{Access}:Area=shop:")]
    [InlineData($"{Expiry}:States:0=cart")]
    [InlineData($"{Expiry}:PersistentState=cart")]
    [InlineData($"{Expiry}:Name=cart")]
    [InlineData($"{Expiry}:Except=ada")]
    [InlineData($"{Expiry}:Grain=ada")]
    [InlineData("CasPaxos:ContinuousBackupDay=30")]
    public void A_restriction_that_would_be_ignored_stops_the_start(params string[] settings)
    {
        using var silo = Silo(settings);

        Assert.Contains("could delete or allow", Assert.Throws<OrleansConfigurationException>(silo.Validate).Message);
    }

    [Fact]
    public void Providers_may_share_the_section_of_a_storage_with_expiry_rules()
    {
        var options = new CasPaxosReminderOptions();

        SettingsHost.Parse(["Db:ExpiryRules:0:GrainType=note", "Db:ExpiryRules:0:ExpireAfter=30d"])
            .GetSection("Db").BindTo(options);

        Assert.Single(SettingsWarnings.Of(options));
        Assert.Empty(SettingsWarnings.FindRefusals(options));
    }

    private static SettingsHost Silo(params string[] settings) => SettingsHost.Silo(
    [
        "CasPaxos:Cluster:Nodes:0=http://127.0.0.1:7070", "Orleans:GrainStorage:Default:ProviderType=CasPaxos",
        $"CasPaxos:Cluster:ClusterSecrets:0={TestNodes.ClusterSecret}",
        $"{Access}:Name=ops", $"{Access}:Certificate=ops.example", $"{Access}:Rights=Write",
        $"{Expiry}:GrainType=note", $"{Expiry}:ExpireAfter=never", .. settings,
    ]);
}
