using Microsoft.Extensions.Configuration;

namespace CasPaxos.Silo.Tests;

/// <summary>Which keys stop the start of the program. The settings of a released program must keep starting.</summary>
public sealed class UnknownSettingTests
{
    [Theory]
    [InlineData("Silo:SiloProt", "Silo:SiloProt")]
    [InlineData("Silo:EffectiveName", "Silo:EffectiveName")]
    [InlineData("Silo:Tls:Pasword", "Silo:Tls:Pasword")]
    [InlineData("CasPaxos:Acess:0:Name", "CasPaxos:Acess")]
    [InlineData("CasPaxos:Slots:0:Conection", "CasPaxos:Slots:0:Conection")]
    [InlineData("CasPaxos:Cluster:DataDir", "CasPaxos:Cluster:DataDir")]
    [InlineData("CasPaxos:Cluster:Tls:NodeName", "CasPaxos:Cluster:Tls")]
    public void An_unknown_key_is_named_once(string key, string named)
    {
        var failure = Assert.Throws<SettingsException>(() => Read(key));

        var line = Assert.Single(failure.Message.Split('\n').Skip(1)).Trim();
        Assert.Matches($@"^{named}: there is no such setting\.( Did you mean \w+\?)?$", line);
    }

    [Theory]
    [InlineData("Silo:BearerToken")]
    [InlineData("silo:bearertoken")]
    [InlineData("Silo:BearerToken:0")]
    public void A_bearer_token_stops_the_start_and_access_rules_are_the_remedy(string key)
    {
        var failure = Assert.Throws<SettingsException>(() => Read(key));

        Assert.Matches("(?i:Silo:BearerToken): there is no such setting.*rules in CasPaxos:Access", failure.Message);
    }

    [Theory]
    [InlineData("silo:console")]
    [InlineData("Silo:Tls:Enabled")]
    [InlineData("CasPaxos:Coordination:Ownr")]
    [InlineData("CasPaxos:Cluster:AllowSharedServer")]
    public void A_key_that_the_releases_accept_is_no_error(string key) =>
        Assert.Null(Record.Exception(() => Read(key)));

    private static SiloHostOptions Read(string key) =>
        SiloSettings.Read(new ConfigurationBuilder().AddCommandLine([$"--{key}=true"]).Build());
}
