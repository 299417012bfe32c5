using CasPaxos.Orleans;
using CasPaxos.Orleans.Overviews;

namespace CasPaxos.Client.Production;

/// <summary>What the production check has seen of a cluster.</summary>
/// <param name="Status">The slots and the clocks.</param>
/// <param name="Overview">The reports of the silos; null with --direct.</param>
/// <param name="UsesTls">True if the command has reached the gateway through TLS.</param>
internal sealed record ClusterFacts(ServiceStatus Status, Overview? Overview, bool UsesTls)
{
    public static Finding NeedsSilos { get; } = Finding.Unknown(
        "Only the silos know this.", "Connect with --nodes or --gateway instead of --direct.");

    public static Finding NeedsAdmin { get; } = Finding.Unknown(
        "Only admins may see this.",
        "Give --token-file an access token with the right Admin. A cluster without access rules has no admins, so " +
        "add such a rule to CasPaxos:Access first.");

    public bool IsAdmin => Status.Silos.All(static silo => silo.Address is not null);

    public IReadOnlyList<SiloView> Silos => Overview?.Silos ?? [];

    public IEnumerable<SiloSetup> Setups => Silos.Select(static silo => silo.Setup).OfType<SiloSetup>();

    /// <summary>Says why the settings of some silo are not known; null if all are.</summary>
    public Finding? UnknownSetups => Overview is null ? NeedsSilos
        : !IsAdmin ? NeedsAdmin
        : Names(Silos.Where(static silo => silo.Setup is null)) is { } silent ? Finding.Unknown(
            $"These silos have not reported their settings: {silent}.", "Repeat the check when all silos answer.")
        : null;

    /// <summary>Lists the silos whose settings are known to meet a condition; null if there are none.</summary>
    public string? FindSilos(Func<SiloSetup, bool> holds) =>
        Names(Silos.Where(silo => silo.Setup is { } setup && holds(setup)));

    /// <summary>Joins the texts that silos report, each with the names of these silos; null for none.</summary>
    public string? Collect(Func<SiloSetup, IEnumerable<string?>> texts) => Join(
        " ",
        Setups.SelectMany(texts).OfType<string>().Distinct()
            .Select(text => $"{FindSilos(setup => texts(setup).Contains(text))}: {text}"));

    /// <summary>Returns null for no items.</summary>
    public static string? Join<T>(string separator, IEnumerable<T> items) =>
        string.Join(separator, items) is [_, ..] text ? text : null;

    private static string? Names(IEnumerable<SiloView> silos) => Join(", ", silos.Select(static silo => silo.Name));
}
