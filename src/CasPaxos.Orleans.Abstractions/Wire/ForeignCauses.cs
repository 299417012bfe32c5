using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Serializers;
using Orleans.Serialization.WireProtocol;

namespace CasPaxos.Orleans.Wire;

/// <summary>
/// The cause of one of <see cref="OwnExceptions"/> may come from a library for which Orleans has no codec, such as a
/// database driver. A plain exception with its type's name, message and stack travels in its place.
/// </summary>
internal sealed class ForeignCauses(IServiceProvider services) : ISpecializableCodec, IFieldCodec
{
    /// <summary>Resolved late, because they need this object.</summary>
    private ICodecProvider Codecs => field ??= services.GetRequiredService<ICodecProvider>();

    private ExceptionCodec Plain => field ??= services.GetRequiredService<ExceptionCodec>();

    public bool IsSupportedType(Type type) => OwnExceptions.Includes(type);

    public IFieldCodec GetSpecializedCodec(Type type) => this;

    public void WriteField<TBufferWriter>(
        ref Writer<TBufferWriter> writer, uint fieldIdDelta, Type? expectedType, object? value)
        where TBufferWriter : IBufferWriter<byte>
    {
        if (value is Exception own && !CanTravel(own.InnerException))
        {
            var copy = (Exception)RuntimeHelpers.GetUninitializedObject(own.GetType());
            var cause = Replace(own.InnerException);
            Plain.SetBaseProperties(copy, own.Message, own.StackTrace, cause, own.HResult, Plain.GetDataProperty(own));
            value = copy;
        }

        Plain.WriteField(ref writer, fieldIdDelta, expectedType, value);
    }

    public object? ReadValue<TInput>(ref Reader<TInput> reader, Field field) =>
        ((IFieldCodec)Plain).ReadValue(ref reader, field);

    private bool CanTravel(Exception? cause) => cause is null || Codecs.TryGetCodec(cause.GetType()) switch
    {
        null => false,
        ForeignCauses => true,
        _ => cause is AggregateException all ? all.InnerExceptions.All(CanTravel) : CanTravel(cause.InnerException),
    };

    private Exception? Replace(Exception? cause)
    {
        if (cause is null || CanTravel(cause))
        {
            return cause;
        }

#pragma warning disable CA2201 // Any other type would claim something about the cause.
        var plain = new Exception($"{cause.GetType()}: {cause.Message}", Replace(cause.InnerException));
#pragma warning restore CA2201
        return cause.StackTrace is { } stack ? ExceptionDispatchInfo.SetRemoteStackTrace(plain, stack) : plain;
    }
}
