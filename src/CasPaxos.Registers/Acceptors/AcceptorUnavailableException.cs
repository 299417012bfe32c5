namespace CasPaxos.Registers.Acceptors;

/// <summary>An acceptor did not answer.</summary>
public sealed class AcceptorUnavailableException : Exception
{
    /// <summary>Describes what happened.</summary>
    /// <param name="message">Human-readable, without secrets.</param>
    /// <param name="mayHaveTakenEffect">False only if no request of the batch took effect, and none ever will.</param>
    /// <param name="innerException">The cause.</param>
    public AcceptorUnavailableException(string message, bool mayHaveTakenEffect, Exception? innerException = null)
        : base(message, innerException) => MayHaveTakenEffect = mayHaveTakenEffect;

    /// <summary>False only if no request of the batch took effect, and none ever will.</summary>
    public bool MayHaveTakenEffect
    {
        get => ExceptionData.Get<bool>(this);
        private init => ExceptionData.Set(this, value);
    }
}
