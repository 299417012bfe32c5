using CasPaxos.Changes;
using CasPaxos.Roots;

namespace CasPaxos.Orleans;

/// <summary>The setting ValueBytesMax. It limits grain states only if somebody has set it.</summary>
internal sealed class ValueLimit
{
    private int? _bytes;
    private bool _wasRead;

    public int Bytes
    {
        get
        {
            _wasRead = true;
            return _bytes ?? ChangeCatalog.PayloadBytesDefault;
        }

        set
        {
            // If a section lacks a key, .NET's binder reads the property and writes its value back.
            var isWrittenBack = _wasRead && _bytes is null && value == ChangeCatalog.PayloadBytesDefault;
            (_bytes, _wasRead) = (isWrittenBack ? null : value, false);
        }
    }

    /// <summary>The largest grain state.</summary>
    public int StateBytes => _bytes ?? LargeValue.BytesMax;
}
