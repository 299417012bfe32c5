using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using CasPaxos.Orleans.Access;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Tests;

/// <summary>The decisions of the access rules, for every kind of caller.</summary>
public sealed class AccessRulesTests
{
    private const string Token = "0123456789abcdef0123456789abcdef";

    [Theory]
    [InlineData(AccessRights.Read, "shop/", AccessRights.Read, "shop/a", true)]
    [InlineData(AccessRights.Read, "shop/", AccessRights.Write, "shop/a", false)]
    [InlineData(AccessRights.Write, "shop/", AccessRights.Read, "shop/a", true)]
    [InlineData(AccessRights.Write, "shop/", AccessRights.Write, "shop", false)]
    [InlineData(AccessRights.Write, "shop/", AccessRights.Write, "Shop/a", false)]
    [InlineData(AccessRights.Write, "shop/", AccessRights.Read, "", false)]
    [InlineData(AccessRights.Write, "", AccessRights.Admin, "", false)]
    [InlineData(AccessRights.Admin, "", AccessRights.Read, "a", false)]
    [InlineData(AccessRights.Admin, "", AccessRights.Admin, "", true)]
    public void A_right_is_for_the_registers_of_its_prefix_and_writing_includes_reading(
        AccessRights given, string prefix, AccessRights wanted, string key, bool may)
    {
        var rules = new AccessRules([Rule(given, prefix)]);

        var (name, grants) = rules.Find(Token);
        var caller = new Caller(name, IPAddress.Loopback, grants);

        Assert.Equal("shop", name);
        Assert.Equal(may, caller.May(wanted, key));
        Assert.Equal(may, Record.Exception(() => caller.Demand(wanted, key)) is null);
    }

    [Fact]
    public void The_digest_of_a_file_fits_the_token_in_it_with_its_line_break()
    {
        var digest = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes($"{Token}\n")));

        var rules = new AccessRules([new() { Name = "shop", TokenSha256 = digest, Rights = AccessRights.Read }]);

        Assert.Equal("shop", rules.Find($"{Token}\n").Name);
    }

    [Fact]
    public void A_token_is_known_by_itself_or_by_its_digest_and_has_the_rights_of_all_its_rules()
    {
        var digest = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(Token)));
        var rules = new AccessRules(
        [
            Rule(AccessRights.Read, "a/"),
            new CasPaxosAccessRule { Name = "shop", TokenSha256 = digest, Prefix = "b/", Rights = AccessRights.Write },
            new CasPaxosAccessRule { Name = "other", Token = Token + "x", Rights = AccessRights.Admin },
        ]);

        var (name, grants) = rules.Find(Token);

        Assert.Equal("shop", name);
        AccessGrant[] expected = [new("a/", AccessRights.Read), new("b/", AccessRights.Read | AccessRights.Write)];
        Assert.Equal(expected, grants);
        Assert.Null(rules.Find(Token[1..]).Name);
        Assert.Null(rules.Find("").Name);
    }

    [Fact]
    public void A_certificate_is_known_by_its_names_and_by_its_fingerprint_and_by_nothing_else_in_it()
    {
        using var shop = Issue("CN=shop", "shop.example");
        using var impostor = Issue("OU=shop, O=shop", "other.example");
        var fingerprint = string.Join(':', shop.GetCertHash(HashAlgorithmName.SHA256).Select(b => $"{b:X2}"));

        foreach (var known in (string[])["shop", "shop.example", fingerprint])
        {
            var rules = new AccessRules(
                [new CasPaxosAccessRule { Name = "shop", Certificate = known, Rights = AccessRights.Read }]);

            Assert.Equal("shop", rules.Find(shop).Name);
            Assert.Null(rules.Find(impostor).Name);
        }
    }

    [Fact]
    public void Every_rule_that_is_wrong_is_named_and_no_token_is_quoted()
    {
        var errors = new ValidateOptionsResultBuilder();

        AccessRules.Check(
            [
                new CasPaxosAccessRule { Name = "a", Token = "short" },
                new CasPaxosAccessRule { Token = Token, Certificate = "b", Rights = AccessRights.Read },
                new CasPaxosAccessRule { Name = "c", Rights = AccessRights.Read },
                new CasPaxosAccessRule { Name = "d", TokenSha256 = "nonsense", Rights = (AccessRights)8 },
                new CasPaxosAccessRule { Name = "e", Token = Token, Prefix = "p", Rights = AccessRights.Admin },
            ],
            "Access",
            errors);

        var text = errors.Build().FailureMessage!;
        Assert.All(
            [
                "Access:0:Token", "Access:0:Rights", "Access:1:Name", "Access:1:", "Access:2:", "Access:3:TokenSha256",
                "Access:3:Rights", "Access:4:Prefix", "'' and 'e' have the same",
            ],
            problem => Assert.Contains(problem, text, StringComparison.Ordinal));
        Assert.DoesNotContain(Token, text, StringComparison.Ordinal);
        Assert.DoesNotContain("short", text, StringComparison.Ordinal);
        Assert.DoesNotContain(Token, $"{Rule(AccessRights.Read, "")}", StringComparison.Ordinal);
    }

    [Fact]
    public void Who_fails_too_often_must_wait_a_minute_and_others_need_not()
    {
        var time = new ManualClock();
        var throttle = new FailureThrottle(time);
        var (attacker, other) = (IPAddress.Parse("10.0.0.1"), IPAddress.Parse("10.0.0.2"));

        for (var i = 0; i < FailureThrottle.FailuresMax; i++)
        {
            Assert.True(throttle.Admit(attacker));
        }

        Assert.False(throttle.Admit(attacker));
        Assert.True(throttle.Admit(other));
        time.Advance(FailureThrottle.Window);
        Assert.True(throttle.Admit(attacker));
    }

    [Fact]
    public void All_addresses_of_one_IPv6_network_count_as_one()
    {
        var throttle = new FailureThrottle(new ManualClock());

        for (var i = 0; i < FailureThrottle.FailuresMax; i++)
        {
            Assert.True(throttle.Admit(IPAddress.Parse($"2001:db8:1:2::{i:x}")));
        }

        Assert.False(throttle.Admit(IPAddress.Parse("2001:db8:1:2:ffff::1")));
        Assert.True(throttle.Admit(IPAddress.Parse("2001:db8:1:3::1")));
    }

    private static CasPaxosAccessRule Rule(AccessRights rights, string prefix) =>
        new() { Name = "shop", Token = Token, Prefix = prefix, Rights = rights };

    private static X509Certificate2 Issue(string subject, string dnsName)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(dnsName);
        request.CertificateExtensions.Add(names.Build());
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }
}
