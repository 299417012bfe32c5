using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Clustering.Tests;

/// <summary>A silo declares another one dead, while further silos change the table.</summary>
[Collection(DatabasesCollection.Name)]
public sealed class PredecessorTests(RegisterDatabases databases)
{
    [Theory]
    [InlineData(11_111, 1, false, SiloStatus.Dead, 3)]
    [InlineData(11_111, 1, true, SiloStatus.Active, 3)]
    [InlineData(11_111, 9, false, SiloStatus.Active, 1)]
    [InlineData(22_222, 1, false, SiloStatus.Active, 1)]
    [InlineData(11_111, 1, false, SiloStatus.Active, 1, SiloStatus.Dead)]
    public async Task Only_the_eviction_of_the_own_predecessor_is_repeated_after_a_lost_race(
        int port,
        int generation,
        bool guardRefuses,
        SiloStatus expected,
        int expectedAttempts,
        SiloStatus ownStatus = SiloStatus.Joining)
    {
        RegisterDatabases.Need();
        var cluster = new ClusterOptions { ServiceId = "a service", ClusterId = Make.Name() };
        var timeout = TimeSpan.FromMinutes(2);
        await using var other = Make.Table(databases.Postgres, cluster.ClusterId, timeout: timeout);
        var options = Make.Databases(new CasPaxosClusteringOptions(), databases.Postgres.ConnectionStrings);
        using var host = WrappedRegisters.HostOf(options, null, Make.NoServices);
        var self = SiloAddress.New(IPAddress.Loopback, 11_111, 5);
        var attempts = 0;
        var table = new CasPaxosMembershipTable(host.Registers, cluster, timeout, NullLogger.Instance, self)
        {
            Guard = async (eviction, stop) =>
            {
                if (++attempts <= 2)
                {
                    var winner = Make.Silo(ownStatus);
                    winner.SiloAddress = attempts == 1 ? self : winner.SiloAddress;
                    Assert.True(await other.InsertRowAsync(winner, eviction.Version, stop));
                }

                return !guardRefuses
                    && await other.WriteRowAsync(eviction.Entry, eviction.ETag, eviction.Version, stop);
            },
        };
        var suspect = Make.Silo(SiloStatus.Active);
        suspect.SiloAddress = SiloAddress.New(IPAddress.Loopback, port, generation);
        Assert.True(await other.InsertRowAsync(suspect, (await other.ReadAllAsync()).Version.Next()));
        var read = await table.ReadRowAsync(suspect.SiloAddress);
        suspect.Status = SiloStatus.Dead;

        Assert.False(await table.UpdateRowAsync(suspect, read.Members[0].Item2, read.Version.Next()));

        Assert.Equal(expected, (await other.ReadRowAsync(suspect.SiloAddress)).Members[0].Item1.Status);
        Assert.Equal(expectedAttempts, attempts);
    }
}
