using System.Collections.Concurrent;
using System.Reflection;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Filters;
using CasPaxos.Orleans.Wire;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Tests;

/// <summary>Clients may use registers. Only silos may use acceptors.</summary>
public sealed class SecurityTests(ServiceCluster service) : IClassFixture<ServiceCluster>
{
    private static readonly Guid Nonce = Guid.NewGuid();

    [Fact]
    public async Task A_client_cannot_ask_an_acceptor_anything_even_if_it_knows_the_incarnation()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var incarnation = service.Postgres.Cluster.Configuration.Incarnations[0];
        var acceptor = service.Cluster.Client.GetGrain<IAcceptorGrain>("0/0");

        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => acceptor.DescribeAsync(Nonce, incarnation));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => acceptor.AskAsync(Nonce, Read(incarnation)));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(
            () => acceptor.ScanAsync(Nonce, new ScanRequestMessage(incarnation, 1, "", null, 10, null, false)));
    }

    [Fact]
    public void The_calls_of_other_grains_pass_no_filter_for_these_checks()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var runtime = typeof(global::Orleans.Runtime.Silo).Assembly.GetType(OrleansInternals.Calls.Client)!;

        var filters = runtime
            .GetField(OrleansInternals.Calls.IncomingFilters, BindingFlags.NonPublic | BindingFlags.Instance)!
            .GetValue(service.OneSilo.GetRequiredService(runtime));

        Assert.Empty(Assert.IsType<List<IIncomingGrainCallFilter>>(filters));
    }

    [Fact]
    public async Task A_client_without_the_right_Admin_can_neither_survey_the_cluster_nor_make_silos_connect()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var client = (GrainRegisterClient)service.Registers;

        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => client.SurveyAsync(default));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => client.ProbeAsync("127.0.0.1:1/db", default));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(
            () => service.Cluster.Client.GetGrain<Service.IStoreProbeGrain>("any").ProbeAsync("127.0.0.1:1/db"));
    }

    [Fact]
    public async Task Whoever_does_not_know_the_incarnation_learns_nothing_wherever_the_call_comes_from()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var silo = service.OneSilo;
        var acceptor = silo.GetRequiredService<IGrainFactory>().GetGrain<IAcceptorGrain>("0/0");
        var known = service.Postgres.Cluster.Configuration.Incarnations[0];

        var answered = await acceptor.AskAsync(Nonce, Read(known));

        Assert.Equal(ReplyKind.Report, Assert.Single(answered.Value).Kind);
        foreach (var unknown in new[] { Guid.NewGuid(), Guid.Empty })
        {
            var denied = await acceptor.AskAsync(Nonce, Read(unknown));
            var described = await acceptor.DescribeAsync(Nonce, unknown);

            Assert.Equal(ReplyKind.Denied, Assert.Single(denied.Value).Kind);
            Assert.Contains("no such store", described.Value.Problem, StringComparison.Ordinal);
            Assert.Null(described.Value.Epoch);
        }
    }

    [Fact]
    public async Task The_status_tells_no_client_an_incarnation()
    {
        Skip.For(PostgresBinaries.SkipReason);

        var status = await new GrainRegisterClient(service.Cluster.Client, new() { Timeout = TimeSpan.FromMinutes(1) })
            .StatusAsync();

        var text = System.Text.Json.JsonSerializer.Serialize(status);
        Assert.All(
            service.Postgres.Cluster.Configuration.Incarnations,
            incarnation => Assert.DoesNotContain(incarnation.ToString(), text, StringComparison.OrdinalIgnoreCase));
    }

    // Orleans reacts to some of these values: with "Ping", a silo answers instead of the grain. Also, a batch may
    // contain the calls of other clients.
    [Fact]
    public async Task What_a_client_sends_beside_its_call_does_not_reach_the_acceptors()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var arrived = new ConcurrentBag<object?>();
        await using var watched = new ServiceCluster
        {
            ConfigureSilo = silo => silo.AddIncomingGrainCallFilter(new AcceptorWatch(arrived)),
        };
        await watched.InitializeAsync();
        RequestContext.Set("beside", "from a client");

        await watched.Cluster.Client.GetGrain<IRegisterServiceGrain>(0)
            .ExecuteAsync(Guid.NewGuid(), [new RequestMessage(RequestVerb.Locate, "with-a-context")]);

        Assert.NotEmpty(arrived);
        Assert.All(arrived, Assert.Null);
    }

    private static AcceptorBatch Read(Guid incarnation) => new()
    {
        Incarnation = incarnation,
        Epoch = 1,
        Calls = [new AcceptorCallMessage(RequestKind.Read, "security", default, null, default, Version: 0)],
    };

    private sealed class AcceptorWatch(ConcurrentBag<object?> arrived) : IIncomingGrainCallFilter, IOwnCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context)
        {
            if (context.Grain is AcceptorGrain)
            {
                arrived.Add(RequestContext.Get("beside"));
            }

            return context.Invoke();
        }
    }
}
