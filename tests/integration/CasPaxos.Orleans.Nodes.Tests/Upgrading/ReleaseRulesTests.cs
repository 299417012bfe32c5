using System.Collections.Immutable;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Nodes.Tests.Upgrading;

/// <summary>The manifests have the names and properties that the releases have published (rule F8).</summary>
public sealed class ReleaseRulesTests
{
    private const string Own = "0.9.12+1234567";

    [Theory]
    [InlineData("0.1.0", true)]
    [InlineData("0.7.2950+562cf8c", true)]
    [InlineData("0.7.0.31536000", true)]
    [InlineData("0.8.0", false)]
    [InlineData("0.8.0-alpha.1+2300610", false)]
    [InlineData("0.8.3245+2300610", false)]
    [InlineData("0.10.1", false)]
    [InlineData("1.0.0", false)]
    [InlineData("nightly", false)]
    public void A_version_below_0_8_is_refused(string version, bool isRefused) =>
        Assert.Equal(isRefused, ReleaseRules.FindRefusal("a", Manifest($"version={version}", ""), Own) is not null);

    [Fact]
    public void The_refusal_names_the_silo_its_version_and_both_ways_to_upgrade() => Assert.Matches(
        @"silo blue-1 runs version 0\.7\.5 .* 0\.9\.12.* Upgrade all silos to 0\.8 first, or stop all",
        ReleaseRules.FindRefusal("blue-1", Manifest("version=0.7.5", ""), Own));

    [Fact]
    public void Silos_whose_builder_has_chosen_a_low_number_join_each_other() => Assert.Null(
        ReleaseRules.FindRefusal("a", Manifest("version=0.0.1 filters", "IAcceptorGrain IProbeGrain"), "0.0.2"));

    [Theory]
    [InlineData("", "IRegisterServiceGrain IAcceptorGrain", "0.4 or earlier")]
    [InlineData("", "IRegisterServiceGrain=5", "0.4 or earlier")]
    [InlineData("eviction-guard", "IRegisterServiceGrain=6", "0.5 or 0.6")]
    [InlineData("filters", "IRegisterServiceGrain=6 IAcceptorGrain", "0.7 or earlier")]
    [InlineData("", "IRegisterServiceGrain=6 IAcceptorGrain", "0.7 or earlier")] // 0.5, with only our grain storage.
    public void A_silo_that_names_no_version_is_refused_if_its_manifest_shows_its_age(
        string properties, string interfaces, string release) => Assert.Contains(
        $"runs release {release} of", ReleaseRules.FindRefusal("a", Manifest(properties, interfaces), Own));

    [Theory]
    [InlineData("", "")] // It has none of our libraries.
    [InlineData("single-activation", "IRegisterServiceGrain=6 IAcceptorGrain IProbeGrain")]
    [InlineData("filters eviction-guard", "IRegisterServiceGrain=6")] // 0.8, with only our clustering.
    [InlineData("filters", "IRegisterServiceGrain=6 IAcceptorGrain IProbeGrain")] // 0.8, with our grain storage.
    public void Any_other_silo_that_names_no_version_passes(string properties, string interfaces) =>
        Assert.Null(ReleaseRules.FindRefusal("a", Manifest(properties, interfaces), Own));

    /// <param name="properties">Those of a grain, each with an optional value.</param>
    /// <param name="interfaces">Their names, each with an optional protocol.</param>
    private static GrainManifest Manifest(string properties, string interfaces)
    {
        var none = ImmutableDictionary.Create<string, string>(StringComparer.Ordinal);
        var grain = none.AddRange(Split(properties).Select(one => KeyValuePair.Create(one.Name, one.Value ?? "true")));
        return new(
            ImmutableDictionary<GrainType, GrainProperties>.Empty.Add(GrainType.Create("any"), new(grain)),
            Split(interfaces).ToImmutableDictionary(
                static one => GrainInterfaceType.Create(one.Name),
                one => new GrainInterfaceProperties(
                    one.Value is null ? none : none.Add("caspaxos.protocol", one.Value))));

        static IEnumerable<(string Name, string? Value)> Split(string text) =>
            from word in text.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            let parts = word.Split('=')
            select ($"caspaxos.{parts[0]}", parts.ElementAtOrDefault(1));
    }
}
