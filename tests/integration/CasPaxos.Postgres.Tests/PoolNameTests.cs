using System.Diagnostics.Metrics;
using CasPaxos.Testing;

namespace CasPaxos.Postgres.Tests;

public sealed class PoolNameTests
{
    /// <summary>An exporter keeps only one of the gauges that have the same name.</summary>
    [Theory]
    [InlineData("")]
    [InlineData(";Application Name=shop")]
    public async Task Each_pool_has_a_name_of_its_own_with_the_address_of_its_database(string setting)
    {
        Skip.For(PostgresBinaries.SkipReason);
        var databases = await Task.WhenAll(Enumerable.Range(0, 3)
            .Select(async server => await SharedServers.NewPostgresDatabaseAsync(server) + setting));
        await PostgresCluster.InitializeAsync(databases);
        await using var one = await PostgresCluster.OpenAsync(databases, PatientOptions.Acceptors);
        await using var other = await PostgresCluster.OpenAsync(
            databases, PatientOptions.Acceptors with { AnswerGrace = TimeSpan.FromMilliseconds(7) });
        await Task.WhenAll(one.Acceptors.Concat(other.Acceptors).Select(acceptor => acceptor.StatusAsync(default)));

        var names = ObserveNames();

        foreach (var address in databases.Select(static database => Connections.Address(new(database))))
        {
            var own = names.FindAll(name => name.Contains(address, StringComparison.Ordinal));
            Assert.True(own.Count >= 2, string.Join(", ", names));
            Assert.Distinct(own);
        }
    }

    private static List<string> ObserveNames()
    {
        List<string> names = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, own) =>
        {
            if (instrument is { Meter.Name: "Npgsql", Name: "db.client.connection.max" })
            {
                own.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<int>(
            (_, _, tags, _) => names.AddRange(tags.ToArray().Select(static tag => $"{tag.Value}").Take(1)));
        listener.Start();
        listener.RecordObservableInstruments();
        return names;
    }
}
