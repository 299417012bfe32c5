using System.Collections.Concurrent;
using System.Reflection;
using CasPaxos.Orleans.Filters;
using CasPaxos.Orleans.Service;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using static CasPaxos.Orleans.Streams.Tests.StreamCluster;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>An application's filters that exempt only Orleans' interfaces need no change for us.</summary>
public sealed class CallFilterTests(CallFilterTests.Filtered cluster) : IClassFixture<CallFilterTests.Filtered>
{
    [Fact]
    public async Task Streams_and_readiness_work_and_no_filter_sees_an_internal_call()
    {
        var (stream, inbox) = (cluster.Get<int>(Plain, NewStream()), new Inbox<int>());

        await stream.SubscribeAsync(inbox);
        await stream.OnNextAsync(1);
        await cluster.Silo.GetRequiredService<IClusterClient>().GetStreamProvider(Plain).GetStream<int>(stream.StreamId)
            .OnNextAsync(2);

        Assert.Equal([1, 2], (await inbox.WaitForAsync(2)).Distinct());
        foreach (var silo in cluster.Cluster.GetActiveSilos())
        {
            Assert.NotNull(await cluster.Silo.GetRequiredService<StoreProbes>().TimeAsync(silo.SiloAddress));
            var health = silo.ServiceProvider.GetRequiredService<HealthCheckService>();
            await Eventually.HoldsAsync(async () => (await health.CheckHealthAsync()).Status > HealthStatus.Unhealthy);
        }

        Assert.All(cluster.Seen.Keys, static seen => Assert.Equal(typeof(IRegisterServiceGrain), seen.Interface));
    }

    [Fact]
    public async Task Filters_still_decide_about_the_calls_of_clients_to_the_register_service()
    {
        var service = cluster.Cluster.Client.GetGrain<IRegisterServiceGrain>(0);

        RequestContext.Set("user", "only the client knows this one");
        var refusal = await Assert.ThrowsAsync<UnauthorizedAccessException>(() => service.StatusAsync(default));
        RequestContext.Remove("user");
        var own = await Assert.ThrowsAsync<UnauthorizedAccessException>(() => service.StatusAsync(default));

        Assert.Equal(("No user at the silo.", "No user at the client."), (refusal.Message, own.Message));
    }

    [Fact]
    public async Task Our_own_checks_still_refuse_clients()
    {
        var client = cluster.Cluster.Client;

        await Assert.ThrowsAsync<UnauthorizedAccessException>(
            () => cluster.Get<int>(Plain, NewStream("closed")).OnNextAsync(1));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => QueueMap.GetQueue(client, Plain, 0).ReadAsync(0));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(
            () => client.GetGrain<IStoreProbeGrain>("any").TimeAsync());
    }

    /// <summary>A filter without the mark would silently miss the internal calls, and so would its checks.</summary>
    [Fact]
    public void Each_filter_of_the_libraries_is_marked_as_our_own()
    {
        var filters = Directory.GetFiles(AppContext.BaseDirectory, "CasPaxos.Orleans*.dll")
            .Where(static file => !file.Contains("Tests.dll", StringComparison.Ordinal))
            .SelectMany(static file => Assembly.Load(AssemblyName.GetAssemblyName(file)).GetTypes())
            .Where(static type => type.IsAssignableTo(typeof(IIncomingGrainCallFilter))
                || type.IsAssignableTo(typeof(IOutgoingGrainCallFilter)))
            .Where(static type => !type.IsAssignableTo(typeof(IAddressable)));

        Assert.Equal(
            ["IncomingBypass", "OutgoingBypass", "ProbeFilter"],
            filters.Where(static type => !type.IsAssignableTo(typeof(IOwnCallFilter)))
                .Select(static type => type.Name).Order(StringComparer.Ordinal));
    }

    /// <summary>Two silos and a client with filters that demand a user, before and after our own.</summary>
    public sealed class Filtered : StreamCluster
    {
        public ConcurrentDictionary<(string Place, Type Interface), bool> Seen { get; } = [];

        protected override short Silos => 2;

        internal static bool IsOfOrleans(IGrainCallContext call) =>
            call.InterfaceMethod.DeclaringType!.FullName!.StartsWith("Orleans.", StringComparison.Ordinal);

        protected override void Configure(ISiloBuilder silo)
        {
            silo.AddOutgoingGrainCallFilter(call => DemandAsync(call, "the silo"));
            base.Configure(silo);
            silo.AddIncomingGrainCallFilter(call => DemandAsync(call, "the silo"));
            silo.Services.Insert(0, ServiceDescriptor.Singleton<IIncomingGrainCallFilter>(new ByAssembly(this)));
            silo.Services.AddHealthChecks().AddCasPaxos();
        }

        protected override void Configure(IClientBuilder client) =>
            client.AddOutgoingGrainCallFilter(call => DemandAsync(call, "the client"));

        private Task DemandAsync(IGrainCallContext call, string place, bool? isExempt = null)
        {
            if (isExempt ?? IsOfOrleans(call))
            {
                return call.Invoke();
            }

            Seen[(place, call.InterfaceMethod.DeclaringType!)] = true;
            return RequestContext.Get("user") is string user && user.Contains(place, StringComparison.Ordinal)
                ? call.Invoke()
                : throw new UnauthorizedAccessException($"No user at {place}.");
        }

        private sealed class ByAssembly(Filtered cluster) : IIncomingGrainCallFilter
        {
            public Task Invoke(IIncomingGrainCallContext context) =>
                context.Grain.GetType().Module.Name.StartsWith("Orleans.", StringComparison.Ordinal)
                    ? context.Invoke()
                    : cluster.DemandAsync(context, "the silo", isExempt: false);
        }
    }
}
