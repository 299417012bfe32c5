using System.Buffers;
using System.Net;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Runtime.Messaging;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Invocation;

namespace CasPaxos.Orleans.Connections;

/// <summary>
/// Stops the start of a silo if the loaded Orleans has another wire format than the gateway guard (rule 25). The guard
/// would otherwise refuse honest messages, or check other bytes than those that Orleans then acts on.
/// </summary>
internal sealed class WireFormatCheck(OrleansWire wire, Serializer serializer, IOptions<EndpointOptions> endpoints)
    : IConfigurationValidator
{
    private const long Number = 0x0102_0304_0506_0708;
    private const string LastKey = "last";

    private static readonly GrainId Client = GrainId.Create("sys.client", "0123456789abcdef0123456789abcdef");
    private static readonly SiloAddress Home = SiloAddress.New(IPAddress.Parse("192.0.2.1"), 11_111, 7);
    private static readonly SiloAddress Other = SiloAddress.New(IPAddress.Parse("2001:db8::2"), 30_000, 0);
    private static readonly GrainId Relay = SystemTargetGrainId.Create(ClientCallRelay.Sender, Home).GrainId;
    private static readonly GrainId Grain = GrainId.Create("basket", "ada");

    private readonly ClientValueCheck _values = new([]);

    /// <summary>Has a field of each wire type, a reference, and types that are named in each way.</summary>
    private static object[] Sample => [1, 2f, 3d, LastKey, LastKey, new long[] { 1L << 60 }, new long[] { 4 }];

    /// <exception cref="OrleansConfigurationException">The formats differ.</exception>
    public void ValidateConfiguration()
    {
        if (endpoints.Value is { GatewayPort: 0, GatewayListeningEndpoint: null })
        {
            return;
        }

        try
        {
            CheckPreamble();
            CheckCalls();
            CheckResponses();
        }
        catch (Exception failure)
        {
            var loaded = new LoadedOrleans().Version;
            var built = typeof(WireFormatCheck).Assembly.GetReferencedAssemblies()
                .FirstOrDefault(name => name.Name == OrleansWire.Core.GetName().Name)?.Version;
            throw new OrleansConfigurationException(
                $"Orleans {loaded} has a message format that the gateway guard of CasPaxos.Orleans does not know, so " +
                $"the guard cannot check the messages of clients. {failure.Message} Use the version of Orleans that " +
                $"this package depends on (major version {built?.Major}), or a newer CasPaxos.Orleans. A silo " +
                $"without a gateway ({nameof(EndpointOptions.GatewayPort)} 0) needs no guard.",
                failure);
        }
    }

    private void CheckPreamble()
    {
        var read = serializer.Deserialize<GatewayPreamble>(wire.WritePreamble(
            ("NetworkProtocolVersion", NetworkProtocolVersion.Version1), ("NodeIdentity", Client), ("ClusterId", "c")));
        Expect(
            read is { NetworkProtocolVersion: NetworkProtocolVersion.Version1 } && read.NodeIdentity == Client,
            "the preamble of a connection");
    }

    private void CheckCalls()
    {
        Expect(
            OrleansWire.FieldFlags().Aggregate((all, flag) => all | flag) == MessageHeader.OptionalFields,
            "the optional fields of a header");
        var call = Write(
            "Request",
            Grain,
            Sample,
            ("TimeToLive", TimeSpan.FromMinutes(1)),
            ("InterfaceType", GrainInterfaceType.Create("IBasket")),
            ("InterfaceVersion", (ushort)300),
            ("RequestContextData", new Dictionary<string, object> { ["first"] = Sample, [LastKey] = true }));
        var (headerBytes, body) = Split(call);
        var header = new MessageHeader(headerBytes.FirstSpan);
        Expect(header.IsRequest && header.Id == Number, "the direction or the number of a call");
        Expect(header.Sender == Client && header.Target == Grain, "the sender or the target of a call");
        Expect(Other.Equals(header.ReadTargetSilo()), "the silo of a call");
        Expect(header.InterfaceType.SequenceEqual("IBasket"u8), "the interface of a call");

        var context = Reader.Create(header.Rest, null!);
        Expect(context.ReadVarUInt32() == 2, "the request context");
        for (var entry = 0; entry < 2; entry++)
        {
            context.Skip(context.ReadVarUInt32() - 1);
            Expect(_values.Skip(ref context) is null, "the request context");
        }

        Expect(context.Position == header.Rest.Length, "the end of a header");
        var values = Reader.Create(body, null!);
        Expect(_values.Skip(ref values) is null && values.Position == body.Length, "the values of a call");
        Expect(Judge(call).Passes, "a call");

        Expect(Judge(Write("OneWay", Relay, Sample)) is { Problem: not null, Replacement: null }, "a one-way call");
        var refusal = wire.Read(Judge(Write("Request", Relay, Sample)).Replacement ?? []);
        Expect(
            IsResponse(refusal, Client, out var response) && response.Exception is UnauthorizedAccessException,
            "the refusal of a call");
    }

    private void CheckResponses()
    {
        Expect(Judge(Write("Response", Grain, Response.FromResult(LastKey))).Passes, "a response");

        List<GrainAddressCacheUpdate> locations = [new(new GrainAddress { GrainId = Grain, SiloAddress = Home }, null)];
        var forwarded = Write("Response", Relay, Response.FromResult(LastKey), ("CacheInvalidationHeader", locations));
        Expect(
            new MessageHeader(Split(forwarded).Header.FirstSpan).Has(MessageHeader.HasCacheInvalidation),
            "the locations of grains");
        var cleaned = wire.Read(Judge(forwarded).Replacement ?? []);
        Expect(
            IsResponse(cleaned, Relay, out var response)
                && response.Result is LastKey
                && Home.Equals(OrleansWire.Get(cleaned, "TargetSilo"))
                && OrleansWire.Get(cleaned, "CacheInvalidationHeader") is null,
            "the response to a forwarded call");
    }

    private byte[] Write(string direction, GrainId target, object body, params (string, object?)[] more) => wire.Write(
        Number,
        [
            ("Direction", direction), ("SendingGrain", Client), ("TargetGrain", target), ("SendingSilo", Home),
            ("TargetSilo", Other), ("BodyObject", body), .. more,
        ]);

    private Verdict Judge(byte[] message)
    {
        var (header, body) = Split(message);
        return new ClientFrameCheck(Client, Home.Equals, _values, serializer).Judge(header, body);
    }

    private static bool IsResponse(object message, GrainId target, out Response response)
    {
        response = OrleansWire.Get(message, "BodyObject") as Response ?? Response.Completed;
        return OrleansWire.Get(message, "Direction")?.ToString() == "Response"
            && OrleansWire.Get(message, "Result")?.ToString() is "None" or "Error"
            && target.Equals(OrleansWire.Get(message, "TargetGrain"));
    }

    private static (ReadOnlySequence<byte> Header, ReadOnlySequence<byte> Body) Split(byte[] message)
    {
        var bytes = new ReadOnlySequence<byte>(message);
        var (header, body) = MessageHeader.ReadLengths(bytes);
        Expect(MessageHeader.LengthsBytes + (long)header + body == message.Length, "the lengths of a message");
        return (bytes.Slice(MessageHeader.LengthsBytes, header), bytes.Slice(MessageHeader.LengthsBytes + header));
    }

    private static void Expect(bool isSame, string part)
    {
        if (!isSame)
        {
            throw new FormatException($"They differ in {part}.");
        }
    }
}
