using System.Text;
using CasPaxos.Orleans.Streaming;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;

namespace CasPaxos.Orleans.Streams.Tests;

[GenerateSerializer, Alias("price.1")]
public sealed record FloatingPrice([property: Id(0)] double Net, [property: Id(1)] List<float> Taxes);

[GenerateSerializer, Alias("price.2")]
public sealed record DecimalPrice([property: Id(0)] decimal Net, [property: Id(1)] List<decimal> Taxes);

/// <summary>Deliveries, replays and dead letters all read their events through the record.</summary>
public sealed class DecimalEventTests
{
    [Fact]
    public void A_member_that_has_become_a_decimal_has_the_digits_that_were_published()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();
        object[] events = ["text", new FloatingPrice(19.99, [0.1f]), new[] { new FloatingPrice(1234567.1, []) }];
        var context = new Dictionary<string, object> { ["limit"] = new FloatingPrice(0.3, []) };
        var stored = Encoding.Latin1.GetString(
            EventRecord.Of(StreamCluster.NewStream(), events, context, serializer).Encode());
        var record = EventRecord.TryRead(
            Encoding.Latin1.GetBytes(stored.Replace("price.1", "price.2", StringComparison.Ordinal)))!.Value;

        var read = record.ReadEvents(serializer);

        Assert.Equal("text", read[0]);
        Assert.Equal(19.99m, ((DecimalPrice)read[1]!).Net);
        Assert.Equal([0.1m], ((DecimalPrice)read[1]!).Taxes);
        Assert.Equal(1234567.1m, ((DecimalPrice[])read[2]!)[0].Net);
        Assert.Equal(0.3m, ((DecimalPrice)record.ReadContext(serializer)!["limit"]).Net);
    }
}
